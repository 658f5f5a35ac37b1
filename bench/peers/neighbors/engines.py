"""The part of Spark and delta-rs beside deltaskip.

usage: engines.py ADDRESS

Each line of input is a request of main.go, and gets an answer.
"""

import json
import os
import sys
import tempfile
import time
from typing import Any

import deltalake
import pyarrow

sys.path.append("spark")
from tuned import session

# The JVM inherits the standard output, so the answers get a descriptor of their own.
answers = os.fdopen(os.dup(1), "w")
os.dup2(2, 1)

STORAGE = {
    "AWS_ENDPOINT_URL": "http://" + sys.argv[1], "AWS_ALLOW_HTTP": "true",
    "AWS_VIRTUAL_HOSTED_STYLE_REQUEST": "false", "AWS_EC2_METADATA_DISABLED": "true",
    **{name: os.environ[name] for name in ["AWS_REGION", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"]},
}
COUNT = "SELECT count(*) AS n FROM {t} WHERE length(payload) > 0"  # statistics don't answer it

spark = session(sys.argv[1], {
    "spark.delta.logStore.s3a.impl": "com.github.deltaskip.spark.S3ConditionalLogStore",
    "spark.databricks.delta.commit.idempotencyCheck.enabled": "true",
    "spark.hadoop.fs.s3a.create.performance": "false",
})


class Engines:
    """Each public method is a request. It returns the number of rows that it has read, if any."""

    def __init__(self) -> None:
        self.path = ""
        self.statement = ""
        self.offsets = tempfile.TemporaryDirectory()  # of Spark's stream
        self.table: Any = None  # as delta-rs has opened it

    def sql(self) -> None:
        self._run(self.statement)

    def append(self) -> None:
        rows = pyarrow.table({"id": [2], "part": ["theirs"]})
        deltalake.write_deltalake("s3://" + self.path, rows, mode="append", storage_options=STORAGE)

    def spark_open(self, fast: bool = False) -> None:
        spark.conf.set("delta.enableFastS3AListFrom", fast)
        spark._jvm.org.apache.spark.sql.delta.DeltaLog.clearCache()  # type: ignore[union-attr]
        self._run("DESCRIBE TABLE {t}")

    def spark_open_fast(self) -> None:
        self.spark_open(fast=True)

    def spark_query(self) -> int:
        return int(self._run(COUNT)[0]["n"])

    def spark_stream(self) -> int:
        self.offsets = tempfile.TemporaryDirectory()
        return self.spark_resume()

    def spark_resume(self) -> int:
        rows = spark.readStream.format("delta").load("s3a://" + self.path)
        writer = rows.writeStream.format("noop").option("checkpointLocation", self.offsets.name)
        query = writer.trigger(availableNow=True).start()
        query.awaitTermination()
        return sum(progress["numInputRows"] for progress in query.recentProgress)

    def rs_open(self) -> None:
        self.table = deltalake.DeltaTable("s3://" + self.path, storage_options=STORAGE)

    def rs_query(self) -> int:
        self.table.update_incremental()
        result = deltalake.QueryBuilder().register("t", self.table).execute(COUNT.format(t="t")).read_all()
        return int(pyarrow.table(result)["n"][0].as_py())

    def rs_next(self) -> int:
        """delta-rs has no streams. Its users move a table on, and read the files that are new."""
        known = set(self.table.file_uris())
        self.table.update_incremental()
        files = self.table.to_pyarrow_dataset().get_fragments()
        return sum(f.to_table().num_rows for f in files if f"s3://{self.path}/{f.path}" not in known)

    def _run(self, statement: str) -> list[Any]:
        return spark.sql(statement.format(t=f"delta.`s3a://{self.path}`")).collect()


engines = Engines()
for line in sys.stdin:
    request = json.loads(line)
    engines.path = request["Table"]
    engines.statement = request["SQL"]
    began = time.monotonic()
    answer: dict[str, Any]
    try:
        answer = {"Rows": getattr(engines, request["Do"])()}
    except Exception as e:  # noqa: BLE001 (a statement that fails is a result)
        answer = {"Error": " ".join(str(e).split())[:600]}
    print(json.dumps({**answer, "Seconds": time.monotonic() - began}), file=answers, flush=True)
