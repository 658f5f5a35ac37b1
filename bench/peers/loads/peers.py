"""The part of delta-rs and Spark in the loads.

peers.py write SOURCE TABLE [PARTITION COLUMN]
    Spark reads a local table, and writes its rows to a new one with its own defaults.

peers.py delta-rs|Spark merge URL KEY...
    Prints a line when the program has started. Each line of input names a Parquet file, whose rows it merges into the
    table. It answers with the number of rows that it has replaced.

peers.py delta-rs compete|append URL KEY...
    The same, beside other writers. It merges or appends the rows, and tries again after conflicts.
"""

import os
import random
import sys
import time
from collections.abc import Callable
from urllib.parse import parse_qs, urlsplit

sys.path.append("spark")

Actions = dict[str, Callable[[str], int]]


def write(source: str, table: str, *partitions: str) -> None:
    from tuned import session

    session(None).read.format("delta").load(source).write.format("delta").partitionBy(*partitions).save(table)


def delta_rs(path: str, endpoint: str, condition: str) -> Actions:
    import pyarrow.parquet as pq
    from deltalake import CommitProperties, DeltaTable, write_deltalake
    from deltalake.exceptions import CommitFailedError

    table = DeltaTable("s3://" + path, storage_options={
        "AWS_ENDPOINT_URL": endpoint, "AWS_ALLOW_HTTP": "true",
        "AWS_VIRTUAL_HOSTED_STYLE_REQUEST": "false", "AWS_EC2_METADATA_DISABLED": "true",
        **{name: os.environ[name] for name in ["AWS_REGION", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"]},
    })
    patient = CommitProperties(max_commit_retries=1_000_000)

    def merge(source: str) -> int:
        # Only without streaming does delta-rs skip files by the bounds of the source.
        merger = table.merge(pq.read_table(source), condition, "s", "t", streamed_exec=False, commit_properties=patient)
        return merger.when_matched_update_all().when_not_matched_insert_all().execute()["num_target_rows_updated"]

    def compete(source: str) -> int:
        while True:
            table.update_incremental()
            try:
                return merge(source)
            except CommitFailedError:
                time.sleep(random.random())

    def append(source: str) -> int:
        write_deltalake(table, pq.read_table(source), mode="append", commit_properties=patient)
        return 0

    return {"merge": merge, "compete": compete, "append": append}


def spark(path: str, endpoint: str, condition: str) -> Actions:
    from tuned import session

    spark = session(urlsplit(endpoint).netloc)

    def merge(source: str) -> int:
        return spark.sql(f"""
            MERGE INTO delta.`s3a://{path}` t
            USING (SELECT /*+ BROADCAST(feed) */ * FROM parquet.`{source}` feed) s ON {condition}
            WHEN MATCHED THEN UPDATE SET * WHEN NOT MATCHED THEN INSERT *""").collect()[0]["num_updated_rows"]

    return {"merge": merge}


def serve(program: str, action: str, location: str, *keys: str) -> None:
    # The JVM inherits the standard output, so the answers get a descriptor of their own.
    answers = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    url = urlsplit(location)
    condition = " AND ".join(f"t.{key} = s.{key}" for key in keys)
    start = {"delta-rs": delta_rs, "Spark": spark}[program]
    call = start(url.netloc + url.path, parse_qs(url.query)["endpoint"][0], condition)[action]
    print("started", file=answers, flush=True)
    for line in sys.stdin:
        print(call(line.strip()), file=answers, flush=True)


if sys.argv[1] == "write":
    write(*sys.argv[2:])
else:
    serve(*sys.argv[1:])
