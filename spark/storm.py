"""Appends to a table that other processes write to, streams from it meanwhile, and reads it in the end.

The arguments are those of writer.py. The script prints "committed ID V" for each append, and then "done". When its
standard input ends, it prints what it reads. Each line has the way of reading, and the columns of a row.
"""

import sys
import tempfile
from typing import Any

from writer import QUICK, session

ROW = ["id", "v"]
CHANGE = [*ROW, "_commit_version", "_change_type"]


def show(way: str, frame: Any, columns: list[str]) -> None:
    for row in frame.select(*columns).collect():
        print(way, *row)


def stream(spark: Any, table: str, name: str, option: str, folder: str) -> Any:
    """Streams all versions to a table in memory."""
    source = spark.readStream.format("delta").option(option, "true").option("startingVersion", "0").load(table)
    sink = source.writeStream.format("memory").queryName(name).option("checkpointLocation", f"{folder}/{name}")
    return sink.trigger(processingTime="20 seconds").start()


def main(folder: str) -> None:
    jars, table, commits, *settings = sys.argv[1:]
    spark = session(jars, QUICK + settings)
    spark.sparkContext.setLogLevel("OFF")
    streams = [
        stream(spark, table, "changes", "readChangeFeed", folder),
        stream(spark, table, "appends", "skipChangeCommits", folder),
    ]
    for n in range(int(commits)):
        key = -1_000_000 - n
        spark.range(key, key + 1).selectExpr("id", "id AS v").write.format("delta").mode("append").save(table)
        print("committed", key, key, flush=True)
    print("done", flush=True)
    sys.stdin.read()
    show("rows", spark.read.format("delta").load(table), ROW)
    feed = spark.read.format("delta").option("readChangeFeed", "true").option("startingVersion", "0")
    show("changes", feed.load(table), CHANGE)
    for query in streams:
        query.processAllAvailable()
        query.stop()
    show("streamed-changes", spark.table("changes"), CHANGE)
    show("streamed-appends", spark.table("appends"), ROW)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        main(scratch)
