"""Appends rows to a Delta table with Spark, and prints each acknowledged commit.

Then it prints "done", waits for the end of its standard input, and prints how many files the table has.

The arguments are a folder of jars, the table's URL, the number of commits, and settings of Spark: NAME=VALUE.
"""

import os
import re
import sys

import pyspark
from pyspark.sql import SparkSession

# With one row in a commit, compiling code and counting files for checksums take most of the time.
QUICK = [
    "spark.driver.extraJavaOptions=-XX:TieredStopAtLevel=1 -XX:ReservedCodeCacheSize=256m -XX:+UseSerialGC -Xms1g",
    "spark.sql.codegen.wholeStage=false",
    "spark.sql.codegen.cache.maxEntries=1000",
    "spark.sql.adaptive.enabled=false",
    "spark.databricks.delta.writeChecksumFile.enabled=false",
]


def missing(folder):
    """Lists the jars that Spark lacks."""
    name = re.compile(r"(.*?)-\d")
    there = {name.match(jar)[1] for jar in os.listdir(os.path.join(pyspark.__path__[0], "jars")) if name.match(jar)}
    jars = [jar for jar in os.listdir(folder) if jar.endswith(".jar")]
    return [os.path.join(folder, jar) for jar in jars if not name.match(jar) or name.match(jar)[1] not in there]


def session(jars, settings):
    os.environ["PYSPARK_PYTHON"] = sys.executable
    builder = SparkSession.builder.master("local[1]")
    for setting in [
        "spark.driver.extraClassPath=" + ":".join(missing(jars)),
        "spark.driver.host=127.0.0.1",
        "spark.driver.bindAddress=127.0.0.1",
        "spark.ui.enabled=false",
        "spark.ui.showConsoleProgress=false",
        "spark.sql.shuffle.partitions=1",  # the table is tiny
        "spark.databricks.delta.snapshotPartitions=1",
        "spark.sql.extensions=io.delta.sql.DeltaSparkSessionExtension",
        "spark.sql.catalog.spark_catalog=org.apache.spark.sql.delta.catalog.DeltaCatalog",
        *settings,
    ]:
        builder = builder.config(*setting.split("=", 1))
    return builder.getOrCreate()


def main():
    jars, table, commits, *settings = sys.argv[1:]
    spark = session(jars, QUICK + settings)
    spark.sparkContext.setLogLevel("OFF")
    for n in range(int(commits)):
        tag = f"spark-{n}"
        spark.range(1).write.format("delta").mode("append").option("userMetadata", tag).save(table)
        print("committed", tag, flush=True)
    print("done", flush=True)
    sys.stdin.read()
    print("files", spark.sql(f"DESCRIBE DETAIL delta.`{table}`").first().numFiles, flush=True)


if __name__ == "__main__":
    main()
