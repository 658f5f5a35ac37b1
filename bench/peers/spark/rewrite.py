"""rewrite.py TABLE SOURCE JARS gives TABLE the files of the table SOURCE, in a checkpoint that Spark writes."""

import sys
from pathlib import Path

from checkpoints import session


def main(table: Path, source: Path, jars: Path) -> None:
    log = table / "_delta_log"
    log.mkdir()
    originals = list(source.glob("_delta_log/[0-9]*"))
    for original in originals:
        (log / original.name).hardlink_to(original)
    # The new checkpoint needs a version of its own.
    version = 1 + max(int(original.name.partition(".")[0]) for original in originals)
    (log / f"{version:020}.json").write_text('{"commitInfo":{"operation":"WRITE"}}\n')

    spark = session(jars)
    spark.conf.unset("spark.databricks.delta.snapshotPartitions")  # Spark's default decides the order of the files
    none = spark._jvm.scala.Option.empty()
    opened = spark._jvm.org.apache.spark.sql.delta.DeltaLog.forTable(spark._jsparkSession, str(table))
    opened.checkpoint(opened.update(False, none, none), none, none)
    for original in originals:
        (log / original.name).unlink(missing_ok=True)  # Spark cleans up old logs itself


if __name__ == "__main__":
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
