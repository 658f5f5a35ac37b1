"""Lets the tests of internal/testing/table ask Spark and delta-rs. See CONTRIBUTING.md.

usage: engines.py JARS PORT

It needs pyspark, deltalake and pyarrow. JARS is a folder with the jars of Delta on Spark.

A POST to /spark runs a statement. A POST to /delta-rs reads the table in a folder, /delta-rs-changes reads its change
data, and /delta-rs-append appends a copy of one of its rows. The answer has one row of JSON per line. After an error,
the status is 500.
"""

import glob
import json
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

import deltalake
import pyarrow
from pyspark.sql import SparkSession


def start(jars: str) -> SparkSession:
    os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
    needed = [jar for name in ("delta-", "unitycatalog", "jts") for jar in glob.glob(f"{jars}/{name}*.jar")]
    builder = SparkSession.builder.master("local[1]")
    for key, value in {
        "spark.jars": ",".join(needed),
        "spark.driver.host": "127.0.0.1",
        "spark.driver.bindAddress": "127.0.0.1",
        "spark.driver.extraJavaOptions": "-Duser.timezone=UTC -XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
        "spark.sql.extensions": "io.delta.sql.DeltaSparkSessionExtension",
        "spark.sql.catalog.spark_catalog": "org.apache.spark.sql.delta.catalog.DeltaCatalog",
        "spark.sql.session.timeZone": "UTC",
        "spark.sql.shuffle.partitions": "1",
        "spark.sql.codegen.wholeStage": "false",
        "spark.databricks.delta.snapshotPartitions": "1",
        "spark.ui.enabled": "false",
        "spark.ui.showConsoleProgress": "false",
    }.items():
        builder = builder.config(key, value)
    session: SparkSession = builder.getOrCreate()
    session.sparkContext.setLogLevel("OFF")
    return session


def read(folder: str) -> Any:
    table = deltalake.DeltaTable(folder)
    return pyarrow.table(deltalake.QueryBuilder().register("t", table).execute("SELECT * FROM t").read_all())


def answer(path: str, body: str) -> list[Any]:
    if path == "/spark":
        return [row.asDict(recursive=True) for row in spark.sql(body).collect()]
    if path == "/delta-rs-append":
        deltalake.write_deltalake(body, read(body).slice(0, 1), mode="append")
        return []
    if path == "/delta-rs-changes":
        return list(pyarrow.table(deltalake.DeltaTable(body).load_cdf(starting_version=0).read_all()).to_pylist())
    return list(read(body).to_pylist())


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        try:
            status, text = 200, "".join(json.dumps(row, default=str) + "\n" for row in answer(self.path, body))
        except Exception as e:  # noqa: BLE001 (the test decides what an error means)
            status, text = 500, str(e)[:600]
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text.encode())


if __name__ == "__main__":
    spark = start(sys.argv[1])
    HTTPServer(("127.0.0.1", int(sys.argv[2])), Handler).serve_forever()
