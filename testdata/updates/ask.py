"""Adds Spark's answer to each case in cases.jsonl that has none, and writes the tables that are missing."""

import argparse
import json
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path
from typing import Any

from pyspark.sql import SparkSession

HERE = Path(__file__).resolve().parent

# The statements that make each table. {t} stands for the table.
TABLES = {
    "orders": [
        """CREATE TABLE {t} (id INT NOT NULL, amount DECIMAL(6,2), status STRING, note STRING, n INT, tiny TINYINT,
           big BIGINT, x DOUBLE, f FLOAT, paid BOOLEAN, bytes BINARY, `unit-price` INT) USING delta""",
        """INSERT INTO {t} VALUES
           (1, 10.05, 'new', '12', 7, 100, 5000000000, 2.5, 0.1, true, X'6162', 3),
           (2, -0.15, 'Straße', ' 7 ', 0, -128, -1, -2.7, 1.5, false, X'', 4),
           (3, 9999.99, 'paid', 'none', 2147483647, 1, 9007199254740993, 1e300, -3, true, X'FF', 5),
           (4, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)""",
    ],
    "times": [
        "CREATE TABLE {t} (id INT, day DATE, at TIMESTAMP, local TIMESTAMP_NTZ, text STRING, n BIGINT) USING delta",
        """INSERT INTO {t} VALUES
           (1, DATE '2026-01-31', TIMESTAMP '2026-03-08 03:30:00.123456', TIMESTAMP_NTZ '2026-03-08 02:30:00',
            '2026-07-01 12:00:00', 1700000000),
           (2, NULL, NULL, NULL, NULL, NULL)""",
    ],
    "nested": [
        """CREATE TABLE {t} (id INT, s STRUCT<a: INT, b: STRING, deep: STRUCT<p: DECIMAL(4,1), q: INT>>,
           pair STRUCT<l: INT, r: INT>, list ARRAY<INT>, m MAP<STRING, BIGINT>, items ARRAY<STRUCT<l: INT, r: INT>>)
           USING delta TBLPROPERTIES ('delta.columnMapping.mode' = 'name')""",
        """INSERT INTO {t} VALUES
           (1, (1, 'x', (1.5, 2)), (10, 20), array(1, 2), map('k', 1), array((1, 2))),
           (2, (2, NULL, NULL), (NULL, 3), array(), map(), array(NULL)),
           (3, NULL, NULL, NULL, NULL, NULL)""",
    ],
    "lengths": [
        """CREATE TABLE {t} (id INT, code CHAR(3), name VARCHAR(5), text STRING, s STRUCT<c: CHAR(3), v: VARCHAR(2)>,
           codes ARRAY<CHAR(2)>) USING delta""",
        # Spark pads short values of char(n) when it copies a row, which would show as a change. So none is short.
        """INSERT INTO {t} VALUES (1, 'aaa', 'ab', 'äö', ('aaa', 'b'), array('aa')),
           (2, 'abc', 'abcde', 'abcdef', NULL, NULL)""",
    ],
    "short": [
        "CREATE TABLE {t} (id INT, code CHAR(3), text STRING, codes ARRAY<CHAR(2)>) USING delta",
        "INSERT INTO {t} VALUES (1, 'a', NULL, array('a'))",
    ],
    "marked": [
        """CREATE TABLE {t} (id INT, n INT, site STRING, day DATE) USING delta PARTITIONED BY (site, day)
           TBLPROPERTIES ('delta.enableDeletionVectors' = 'true', 'delta.enableChangeDataFeed' = 'true')""",
        """INSERT INTO {t} VALUES (1, 5, 'oslo', DATE '2026-01-01'), (2, 0, 'oslo', DATE '2026-01-01'),
           (3, 2, 'oslo', DATE '2026-01-01'), (4, 4, NULL, DATE '2026-01-02')""",
        "DELETE FROM {t} WHERE id = 2",
    ],
    "defaults": [
        """CREATE TABLE {t} (id INT, status STRING DEFAULT 'new', n DECIMAL(4,1) DEFAULT 1 + 1, note STRING,
           s STRUCT<a: INT>) USING delta TBLPROPERTIES ('delta.feature.allowColumnDefaults' = 'supported')""",
        "INSERT INTO {t} VALUES (1, 'paid', 7, 'x', named_struct('a', 1))",
    ],
    "keyword": [
        "CREATE TABLE {t} (id INT, `default` INT, n INT, `set` INT) USING delta",
        "INSERT INTO {t} VALUES (1, 2, 3, 4)",
    ],
    "rules": [  # after create_rules
        "ALTER TABLE {t} ADD CONSTRAINT positive CHECK (n > 0)",
        "INSERT INTO {t} (id, n, note) VALUES (1, 1, 'a'), (2, 5, 'b')",
    ],
}


def session(jars: Path) -> SparkSession:
    os.environ["PYSPARK_PYTHON"] = sys.executable
    os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
    settings = {
        "spark.jars": ",".join(str(jar) for name in ("delta", "unitycatalog") for jar in jars.glob(name + "*.jar")),
        "spark.driver.host": "127.0.0.1",
        "spark.driver.extraJavaOptions": "-Duser.timezone=UTC -XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
        "spark.sql.extensions": "io.delta.sql.DeltaSparkSessionExtension",
        "spark.sql.catalog.spark_catalog": "org.apache.spark.sql.delta.catalog.DeltaCatalog",
        "spark.sql.session.timeZone": "UTC",
        "spark.sql.shuffle.partitions": "1",
        "spark.databricks.delta.snapshotPartitions": "1",
        "spark.ui.enabled": "false",
        "spark.ui.showConsoleProgress": "false",
    }
    spark = SparkSession.builder.master("local[1]").config(map=settings).getOrCreate()
    spark.sparkContext.setLogLevel("OFF")
    return spark


def create_rules(spark: SparkSession, path: Path) -> None:
    """Creates the table with generated columns, which Spark's SQL can't declare."""
    from delta.tables import DeltaTable, IdentityGenerator  # in Delta's jar, which main adds to the path

    table = DeltaTable.create(spark).location(str(path))
    table.addColumn("id", "INT").addColumn("n", "INT").addColumn("note", "STRING")
    table.addColumn("twice", "INT", generatedAlwaysAs="n * 2")
    table.addColumn("serial", "BIGINT", generatedByDefaultAs=IdentityGenerator())
    table.execute()


def write_table(spark: SparkSession, name: str, scratch: Path) -> None:
    path = scratch / name
    if name == "rules":
        create_rules(spark, path)
    for statement in TABLES[name]:
        spark.sql(statement.format(t=f"delta.`{path}`"))
    shutil.copytree(path, HERE / "tables" / name, ignore=shutil.ignore_patterns("*.crc", "_staged_commits"))


def texts(spark: SparkSession, path: Path) -> dict[str, dict[str, str | None]]:
    """Returns the text of each stored value, by the id of its row and by its column."""
    spark.conf.set("spark.sql.readSideCharPadding", "false")
    rows = spark.read.load(str(path), "delta")
    forms = [f"hex(`{c}`) AS `{c}`" if t == "binary" else f"string(`{c}`) AS `{c}`" for c, t in rows.dtypes]
    found = {row.id: row.asDict() for row in rows.selectExpr(*forms).collect()}
    spark.conf.unset("spark.sql.readSideCharPadding")
    return dict(sorted(found.items()))


def error_class(error: Exception) -> str:
    """Returns the class of an error, or of its cause if it only says that a task has failed."""
    classes = re.findall(r"\[([A-Z][A-Z0-9_.]+)\]", str(error))
    return next((c for c in classes if c != "TASK_WRITE_FAILED"), type(error).__name__)


def answer(spark: SparkSession, case: dict[str, Any], path: Path, before: dict[str, Any]) -> dict[str, Any]:
    shutil.copytree(HERE / "tables" / case["table"], path)
    spark.conf.set("spark.sql.session.timeZone", case.get("zone", "UTC"))
    try:
        spark.sql(f"UPDATE delta.`{path}` SET {case['set']} WHERE {case.get('where', 'true')}").collect()
    except Exception as error:  # noqa: BLE001 (any error is Spark's answer)
        return {"error": error_class(error)}
    finally:
        spark.conf.set("spark.sql.session.timeZone", "UTC")
    changes = {
        key: {column: text for column, text in row.items() if text != before[key][column]}
        for key, row in texts(spark, path).items()
    }
    return {"changes": {key: changed for key, changed in changes.items() if changed}}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("jars", type=Path, help="the folder with the jars of Delta")
    jars = parser.parse_args().jars
    sys.path.extend(str(jar) for jar in jars.glob("delta-spark*.jar"))
    spark = session(jars)
    file = HERE / "cases.jsonl"
    cases = [json.loads(line) for line in file.read_text(encoding="utf-8").splitlines()]
    before = {}
    with tempfile.TemporaryDirectory() as scratch:
        for number, case in enumerate(cases):
            if "changes" in case or "error" in case:
                continue
            name = case["table"]
            if not (HERE / "tables" / name).exists():
                write_table(spark, name, Path(scratch))
            if name not in before:
                before[name] = texts(spark, HERE / "tables" / name)
            case.update(answer(spark, case, Path(scratch) / str(number), before[name]))
            file.write_text("".join(json.dumps(c, ensure_ascii=False) + "\n" for c in cases), encoding="utf-8")


if __name__ == "__main__":
    main()
