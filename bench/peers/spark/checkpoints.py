"""Writes checkpoints with Spark and delta-rs, in the forms that tables have.

checkpoints.py DIR [FORM…]

DIR/log is a log of JSON commits, such as `deltaskip gen` writes it. Each form becomes a table DIR/FORM, which shares the commits
of DIR/log. The default is all forms.
"""

import functools
import itertools
import json
import os
import pathlib
import shutil
import sys
from typing import NamedTuple


class Form(NamedTuple):
    properties: dict
    parts: int = 1  # or sidecars
    codec: str = "snappy"
    later: int = 0  # commits after the checkpoint


JARS = pathlib.Path(__file__).parent / "jars"
JSON_ALONE = {"delta.checkpoint.writeStatsAsStruct": "false", "delta.checkpoint.writeStatsAsJson": "true"}
FORMS = {
    "json": Form(JSON_ALONE),
    "both": Form({}),  # Spark's default
    "v2": Form({"delta.checkpointPolicy": "v2", "delta.checkpoint.writeStatsAsStruct": "true"}, parts=20),
    "parts": Form({}, parts=450),
    "zstd": Form(JSON_ALONE, codec="zstd"),
    "delta-rs": Form({}),  # its default: JSON statistics, uncompressed, one row group
    "later": Form({}, later=5),  # the usual state of a table
}


def lines(actions):
    return "".join(json.dumps(a, separators=(",", ":")) + "\n" for a in actions)


def link(log, table, configuration):
    """Makes a table with other properties from the commits of a log."""
    table.mkdir(parents=True)
    first, *rest = sorted(log.glob("*.json"))
    actions = [json.loads(line) for line in first.read_text().splitlines()]
    for action in actions:
        if "metaData" in action:
            action["metaData"]["configuration"] = configuration
        if "protocol" in action and "delta.checkpointPolicy" in configuration:
            action["protocol"]["readerFeatures"].append("v2Checkpoint")
            action["protocol"]["writerFeatures"].append("v2Checkpoint")
    (table / first.name).write_text(lines(actions))
    for commit in rest:
        os.link(commit, table / commit.name)


@functools.cache
def session(jars=JARS):
    from pyspark.sql import SparkSession

    os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
    return (
        SparkSession.builder.master("local[2]")
        .config("spark.jars", ",".join(str(j) for p in ("delta-*", "unitycatalog-*", "jts-*") for j in jars.glob(p)))
        .config("spark.sql.extensions", "io.delta.sql.DeltaSparkSessionExtension")
        .config("spark.sql.catalog.spark_catalog", "org.apache.spark.sql.delta.catalog.DeltaCatalog")
        .config("spark.sql.shuffle.partitions", 2)
        .config("spark.databricks.delta.snapshotPartitions", 2)
        .config("spark.driver.host", "127.0.0.1")
        .config("spark.driver.memory", "6g")
        .config("spark.ui.enabled", "false")
        .getOrCreate()
    )


def write_with_spark(table, form):
    spark = session()
    none = spark._jvm.scala.Option.empty()
    logs = spark._jvm.org.apache.spark.sql.delta.DeltaLog
    log = logs.forTable(spark._jsparkSession, str(table))
    snapshot = log.update(False, none, none)
    spark.conf.set("spark.sql.parquet.compression.codec", form.codec)
    spark.conf.set("spark.databricks.delta.checkpoint.partSize", -(-snapshot.numOfFiles() // form.parts))
    log.checkpoint(snapshot, none, none)
    logs.clearCache()


def commit_later(log, commits):
    """Adds commits that each replace 100 files with others that have the same statistics."""
    newest = max(log.glob("?" * 20 + ".json"))
    adds = (action["add"] for action in map(json.loads, newest.read_text().splitlines()) if "add" in action)
    for version in range(int(newest.stem) + 1, int(newest.stem) + 1 + commits):
        actions = [{"commitInfo": {"operation": "UPDATE"}}]
        for add in itertools.islice(adds, 100):
            actions.append({"remove": {"path": add["path"], "deletionTimestamp": add["modificationTime"], "dataChange": True}})
            actions.append({"add": add | {"path": add["path"].replace("part-", "later-")}})
        (log / f"{version:020}.json").write_text(lines(actions))


def main(root, names):
    for name in names:
        table = root / name
        if (table / "_delta_log" / "_last_checkpoint").exists():
            continue
        form = FORMS[name]
        shutil.rmtree(table, ignore_errors=True)  # of a run that was interrupted
        link(root / "log" / "_delta_log", table / "_delta_log", form.properties)
        if name == "delta-rs":
            from deltalake import DeltaTable

            DeltaTable(table).create_checkpoint()
        else:
            write_with_spark(table, form)
        commit_later(table / "_delta_log", form.later)
        print("wrote", table, flush=True)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]).resolve(), sys.argv[2:] or FORMS)
