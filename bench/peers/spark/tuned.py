"""Starts Spark with settings for a small machine."""

import os
import sys
from pathlib import Path

import pyspark
from pyspark.sql import SparkSession


def s3(address: str) -> dict[str, str]:
    settings = {
        "endpoint": "http://" + address,
        "endpoint.region": os.environ["AWS_REGION"], "path.style.access": "true",
        "aws.credentials.provider": "org.apache.hadoop.fs.s3a.SimpleAWSCredentialsProvider",
        "access.key": os.environ["AWS_ACCESS_KEY_ID"], "secret.key": os.environ["AWS_SECRET_ACCESS_KEY"],
        "connection.ssl.enabled": "false", "fast.upload.buffer": "bytebuffer", "create.performance": "true",
    }
    return {"spark.hadoop.fs.s3a." + name: value for name, value in settings.items()}


def session(store: str | None, settings: dict[str, str] | None = None) -> SparkSession:
    """Returns a session for the MinIO server at an address, or for local tables only."""
    os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
    os.environ["PYSPARK_PYTHON"] = sys.executable
    # Spark's own jars come first, because they have newer versions of some libraries.
    jars = [Path(pyspark.__file__).with_name("jars"), Path(__file__).with_name("jars").resolve()]
    return SparkSession.builder.master("local[4]").config(map={
        "spark.driver.extraClassPath": ":".join(f"{folder}/*" for folder in jars),
        "spark.driver.extraJavaOptions": "-XX:+UseParallelGC", "spark.driver.memory": "6g",
        "spark.driver.host": "127.0.0.1", "spark.ui.enabled": "false", "spark.ui.showConsoleProgress": "false",
        "spark.sql.extensions": "io.delta.sql.DeltaSparkSessionExtension", "spark.log.level": "ERROR",
        "spark.sql.catalog.spark_catalog": "org.apache.spark.sql.delta.catalog.DeltaCatalog",
        "spark.sql.shuffle.partitions": 2, "spark.databricks.delta.snapshotPartitions": 1,
        "spark.sql.join.preferSortMergeJoin": "false",
        **(s3(store) if store else {}),
        **(settings or {}),
    }).getOrCreate()
