"""Lets Delta on Spark log random predicates, and writes each beside its printed form.

Usage: python print.py JARS > pairs.jsonl

It needs pyspark, and a directory with the jars of Delta. pairs.jsonl is from Spark 4.3 with Delta 4.5.
"""

import json
import random
import sys
import tempfile
from pathlib import Path

from pyspark.sql import SparkSession

SEED = 1
PAIRS_PER_ZONE = 300
ZONES = ["UTC", "America/New_York", "Australia/Lord_Howe"]
COLUMNS = (
    "s string, t string, `the name` string, id bigint, n int, f float, d double, amount decimal(20,8), "
    "day date, ts timestamp, ntz timestamp_ntz, flag boolean, bin binary, a struct<b: int, s: string>"
)
PLAIN = ["a", "b", "c", "Boston", "New York", "é"]
AWKWARD = [
    *["", " ", "a,b", "a, b", "Portland, ME", ",", "a,", "null", "NULL", "true", "5", "05", "2024-01-01"],
    *["a)", "(a", ")", "(a)", "f(x)", "a) OR (b", "a) AND (b", "a AND b", "a OR true", "NOT a", "a = b", "a IN (b)"],
    *["t", "id", "t#1", "Apt #4", "it's", "'a'", '"a"', "a\\b", "a%", "--", "/*", "a\nb", "... 5 more fields"],
    *["a THEN b", "a END", "a else b", "a ESCAPE '!'", "a as int)"],
]
# Clocks go back at 06:00 in New York, and at 15:00 on Lord Howe Island.
INSTANTS = [
    *["2024-11-03 05:30:00", "2024-11-03 06:30:00", "2024-11-03 06:00:00", "2024-11-03 07:00:00.000001"],
    *["2024-04-06 14:45:00", "2024-04-06 15:15:00", "2024-01-01 00:00:00", "1969-12-31 23:59:59.5"],
]
CONSTANTS = {
    "id": [f"{i}L" for i in [-3, 0, 1, 2, 5, 9007199254740993]],
    "n": ["-1", "0", "1", "2", "7", "2147483647"],
    "f": ["0.1F", "-0.0F", "1.5F", "1e10F", "float('NaN')", "float('-Infinity')"],
    "d": ["0.1D", "0.1F", "1e-7D", "1e300D", "double('NaN')", "2"],
    "amount": ["0", "0.00000001", "1.5", "-2.25", "100", "0.123456789"],
    "day": [f"DATE '{day}'" for day in ["2024-01-01", "2024-01-02", "2024-11-03", "1500-03-01"]],
    "ts": [f"TIMESTAMP '{instant}Z'" for instant in INSTANTS],
    "ntz": [f"TIMESTAMP_NTZ '{instant}'" for instant in INSTANTS],
    "bin": ["X''", "X'2C'", "X'00FF'"],
    "a.b": ["1", "2"],
}
STRINGS = ["s", "s", "s", "t", "`the name`", "a.s", "upper(s)", "substring(s, 1, 2)", "cast(n AS string)"]
COMPUTED = {
    "n + 1": "n",
    "try_add(n, 1)": "n",
    "-n": "n",
    "id % 2": "id",
    "2 * id": "id",
    "n / 2": "d",
    "f * 3.0F": "f",
    "amount * 2": "amount",
    "amount / 3": "amount",
    "month(day)": "n",
    "length(s)": "n",
    "cast(ts AS date)": "day",
    "date_add(day, 1)": "day",
    "ts + INTERVAL 1 HOUR": "ts",
    "coalesce(n, 0)": "n",
}

rng = random.Random(SEED)


def string() -> str:
    text = rng.choice(rng.choice([PLAIN, AWKWARD]))
    return "'" + text.replace("\\", "\\\\").replace("'", "\\'").replace("\n", "\\n") + "'"


def constant(kind: str) -> str:
    return string() if kind == "s" else rng.choice(CONSTANTS[kind])


def operand() -> tuple[str, str]:
    """Returns an expression, and the column whose constants fit it."""
    column = rng.choice(list(CONSTANTS))
    choices = [(rng.choice(STRINGS), "s"), (column, column), ("ts", "ts"), rng.choice(list(COMPUTED.items()))]
    return rng.choices(choices, weights=[4, 4, 1, 2])[0]


def members(kind: str) -> str:
    """Returns a list. Spark prints more than 10 members as a set, and cuts more than 25."""
    values = [constant(kind) for _ in range(rng.choice([1, 2, 2, 3]))]
    patterns = {"s": "'v{}'", "n": "{}", "id": "{}L", "day": "DATE '2024-03-{}'", "amount": "{}.5"}
    if kind in patterns:
        values += [patterns[kind].format(i + 1) for i in range(rng.choice([0, 0, 0, 11, 30]))]
    if rng.random() < 0.1:
        values.append("NULL")
    return ", ".join(values)


def test() -> str:
    x, kind = operand()
    op = rng.choice(["=", "=", "<>", "<", "<=", ">", ">=", "<=>"])
    function = rng.choice(["startswith", "endswith", "contains"])
    forms = {
        f"{x} {op} {constant(kind)}": 8,
        f"{constant(kind)} {op} {x}": 3,
        f"{x} IN ({members(kind)})": 6,
        f"{x} BETWEEN {constant(kind)} AND {constant(kind)}": 1,
        f"{x} IS {rng.choice(['', 'NOT '])}NULL": 1,
        f"{function}(s, {string()})": 2,
        f"s LIKE concat('_', replace({string()}, '\\\\', ''))": 1,
        rng.choice(["flag", f"s {op} t", f"id {op} n", "s <=> NULL", f"s IN (t, {string()})"]): 2,
    }
    return rng.choices(list(forms), weights=list(forms.values()))[0]


def condition(depth: int) -> str:
    if depth == 0:
        return test()
    a, b = (f"({condition(rng.randrange(depth))})" for _ in range(2))
    forms = {
        f"{a} AND {b}": 6,
        f"{a} OR {b}": 6,
        f"NOT {a}": 8,
        f"{a} = {b}": 1,
        f"{a} IS NULL": 1,
        f"{a} IS NOT TRUE": 1,
        f"{a} IN (flag, false)": 1,
        f"IF({a}, flag, {b})": 1,
        f"CASE WHEN {a} THEN false ELSE {b} END": 1,
        f"CASE WHEN {a} THEN s ELSE {string()} END = t": 1,
    }
    return rng.choices(list(forms), weights=list(forms.values()))[0]


def printed(spark: SparkSession, table: Path, sql: str) -> list[str]:
    """Returns the parameter that a DELETE logs, without running it."""
    jvm = spark._jvm
    plan = spark._jsparkSession.sessionState().sqlParser().parsePlan(f"DELETE FROM delta.`{table}` WHERE {sql}")
    skip = jvm.org.apache.spark.sql.execution.CommandExecutionMode.SKIP()
    command = spark._jsparkSession.sessionState().executePlan(plan, skip).optimizedPlan()
    operation = getattr(jvm.org.apache.spark.sql.delta, "DeltaOperations$Delete")(command.condition().toList())
    return json.loads(operation.parameters().apply("predicate"))


def main() -> None:
    jars = [str(jar) for jar in Path(sys.argv[1]).glob("*.jar") if jar.name.startswith(("delta", "unity", "jts"))]
    spark = (
        SparkSession.builder.master("local[1]")
        .config("spark.jars", ",".join(jars))
        .config("spark.driver.host", "127.0.0.1")
        .config("spark.driver.bindAddress", "127.0.0.1")
        .config("spark.ui.enabled", "false")
        .config("spark.sql.extensions", "io.delta.sql.DeltaSparkSessionExtension")
        .config("spark.sql.catalog.spark_catalog", "org.apache.spark.sql.delta.catalog.DeltaCatalog")
        .config("spark.databricks.delta.snapshotPartitions", "1")
        .getOrCreate()
    )
    with tempfile.TemporaryDirectory() as directory:
        table = Path(directory)
        mapping = "'delta.columnMapping.mode' = 'name'"
        spark.sql(f"CREATE TABLE delta.`{table}` ({COLUMNS}) USING delta TBLPROPERTIES ({mapping})")
        for zone in ZONES:
            spark.conf.set("spark.sql.session.timeZone", zone)
            for _ in range(PAIRS_PER_ZONE):
                sql = condition(rng.randrange(4))
                print(json.dumps({"zone": zone, "sql": sql, "printed": printed(spark, table, sql)}))


if __name__ == "__main__":
    main()
