"""peers.py TABLE SEED [URL ENDPOINT] lets DuckDB, Polars and Delta Kernel list the files that reads may match.

With a URL, they read the table's copy in a bucket. No file of these logs is added twice, and later commits remove only
files of the checkpoint. So DuckDB and Polars can apply the commits with one join on the path.
"""

import json
import random
import re
import sys
import time
from functools import partial, reduce
from pathlib import Path
from typing import Any, NamedTuple

import duckdb
import polars as pl
import pyarrow as pa
from delta_kernel import Alternatives, Kernel, Term
from log_files import FIELDS, Log
from turns import Offer, Spelling, connect, quoted, serve
from used_log import COLUMNS, DAY, physical

SELECTED = ", ".join(FIELDS)
UNNESTED = ", ".join(f"add.{field} AS {field}" for field in FIELDS)

# What DuckDB and Polars parse of a commit.
DUCKDB_ACTIONS = """{
    add: 'STRUCT(
        path TEXT, size BIGINT, partitionValues MAP(TEXT, TEXT), stats TEXT,
        deletionVector STRUCT(storageType TEXT, pathOrInlineDv TEXT, "offset" INT, sizeInBytes INT, cardinality BIGINT)
    )',
    remove: 'STRUCT(path TEXT)'
}"""
POLARS_ACTIONS = {
    "add": pl.Struct({
        "path": pl.String, "size": pl.Int64, "partitionValues": pl.Struct({DAY: pl.String}), "stats": pl.String,
        "deletionVector": pl.Struct({
            "storageType": pl.String, "pathOrInlineDv": pl.String,
            "offset": pl.Int32, "sizeInBytes": pl.Int32, "cardinality": pl.Int64,
        }),
    }),
    "remove": pl.Struct({"path": pl.String}),
}


class Leaf(NamedTuple):
    """A statistic of a column."""

    path: list[str]
    sql_type: str


def leaf_name(side: str, column: str) -> str:
    return f"{side}_{column.replace('.', '_')}"


def all_leaves() -> dict[str, Leaf]:
    leaves = {}
    for name, column in COLUMNS.items():
        leaves[leaf_name("min", name)] = Leaf(["minValues", *physical(name)], column.sql_type)
        leaves[leaf_name("max", name)] = Leaf(["maxValues", *physical(name)], column.sql_type)
        leaves[leaf_name("nulls", name)] = Leaf(["nullCount", *physical(name)], "BIGINT")
    return leaves


LEAVES = all_leaves()


class Read(NamedTuple):
    """A predicate for deltaskip and Delta Kernel, and the conditions by which DuckDB and Polars find its files.

    An empty condition keeps all files.
    """

    sql: str
    alternatives: Alternatives
    on_partition: str = ""
    on_leaves: str = ""

    def leaves(self) -> dict[str, Leaf]:
        return {name: leaf for name, leaf in LEAVES.items() if re.search(rf"\b{name}\b", self.on_leaves)}

    def struct_fields(self) -> dict[str, list[str]]:
        """Returns where an add with struct statistics has the values for the condition."""
        fields = {name: ["stats_parsed", *leaf.path] for name, leaf in self.leaves().items()}
        return fields | {"day": ["partitionValues_parsed", DAY]}

    def condition(self) -> str:
        return " AND ".join(f"({part})" for part in (self.on_partition, self.on_leaves) if part)


def overlaps(column: str, low: object, high: object) -> str:
    """Returns the condition for a range of values. A file without statistics may match."""
    # DuckDB applies conditions on single columns within its scan.
    from_below = f"coalesce({leaf_name('min', column)} <= {high}, true)"
    from_above = f"coalesce({leaf_name('max', column)} >= {low}, true)"
    return f"{from_below} AND {from_above}"


def may_contain(column: str, value: object) -> str:
    """Returns the condition for a value, in the form that is faster within an OR."""
    return f"coalesce({leaf_name('min', column)} <= {value} AND {leaf_name('max', column)} >= {value}, true)"


def term(column: str, low: object, high: object) -> Term:
    return Term(column, (str(low), str(high)))


def equal(column: str, value: object, literal: str = "{}") -> Read:
    """The literal is a format that turns the value into SQL."""
    sql = literal.format(value)
    return Read(f"{column} = {sql}", [[term(column, value, value)]], on_leaves=overlaps(column, sql, sql))


def among(column: str, values: list[int]) -> Read:
    return Read(
        f"{column} IN ({', '.join(map(str, values))})",
        [[term(column, value, value)] for value in values],
        on_leaves=" OR ".join(may_contain(column, value) for value in values),
    )


def during(column: str, begin: str, end: str) -> Read:
    return Read(
        f"{column} BETWEEN TIMESTAMP '{begin}Z' AND TIMESTAMP '{end}Z'",
        [[term(column, begin, end)]],
        on_leaves=overlaps(column, f"TIMESTAMP '{begin}'", f"TIMESTAMP '{end}'"),
    )


def begins_with(column: str, prefix: str) -> Read:
    return Read(
        f"{column} LIKE '{prefix}%'",
        [[term(column, prefix, f"{prefix}~")]],
        on_leaves=overlaps(column, f"'{prefix}'", f"'{prefix}~'"),
    )


def in_days(first: str, last: str) -> Read:
    sql = f"day = DATE '{first}'" if first == last else f"day BETWEEN DATE '{first}' AND DATE '{last}'"
    return Read(sql, [[term("day", first, last)]], on_partition=sql)


def and_between(days: Read, column: str, low: object, high: object, literal: str = "{}") -> Read:
    low_sql = literal.format(low)
    high_sql = literal.format(high)
    return Read(
        f"{days.sql} AND {column} BETWEEN {low_sql} AND {high_sql}",
        [[*terms, term(column, low, high)] for terms in days.alternatives],
        days.on_partition,
        overlaps(column, low_sql, high_sql),
    )


def choose_reads(rng: random.Random) -> dict[str, Read]:
    def number() -> int:
        return rng.randrange(100_000_000, 900_000_000)

    ids = [number() for _ in range(20)]
    prefix = f"customer-{number() // 100_000:05}"
    hour = f"2026-01-0{rng.randint(2, 9)} 10"
    day = in_days("2025-06-01", "2025-06-01")
    week = in_days("2025-06-01", "2025-06-07")
    return {
        "id": equal("id", number()),
        "ids": among("id", ids),
        "seen": during("seen", f"{hour}:10:00", f"{hour}:11:00"),
        "customer": equal("customer", f"customer-{number():010}", "'{}'"),
        "like": begins_with("customer", prefix),
        # Delta Kernel wants all digits of the scale.
        "amount": equal("amount", f"{number() // 100}.{'25':0<18}", "CAST({} AS DECIMAL(38,18))"),
        "nested": equal("device.serial", number()),
        "null": Read("note IS NULL", [[Term("note")]], on_leaves="coalesce(nulls_note > 0, true)"),
        "day": day,
        "day+id": and_between(day, "id", 400_000_000, 410_000_000),
        "week+customer": and_between(week, "customer", "customer-0400000000", "customer-0401000000", "'{}'"),
        "quarter": in_days("2025-04-01", "2025-06-30"),
    }


def identifier(path: list[str]) -> str:
    return ".".join(f'"{name}"' for name in path)


def duckdb_on_texts(actions: str, read: Read) -> str:
    """Returns a query that parses each text of statistics once, and only if its day matches."""
    columns = f"{UNNESTED}, add.partitionValues['{DAY}']::DATE AS day, add.stats AS stats"
    files = f"(SELECT {columns} FROM {actions} WHERE add.path IS NOT NULL)"
    if read.on_partition:
        files += f" WHERE {read.on_partition}"
    leaves = read.leaves()
    if not leaves:
        return f"SELECT {SELECTED} FROM {files}"
    keys = [f"$.{identifier(leaf.path)}" for leaf in leaves.values()]
    texts = f"SELECT {SELECTED}, json_extract_string(stats, {keys}) AS texts FROM {files}"
    values = ", ".join(f"texts[{i}]::{leaf.sql_type} AS {name}" for i, (name, leaf) in enumerate(leaves.items(), 1))
    return f"SELECT {SELECTED} FROM (SELECT {SELECTED}, {values} FROM ({texts})) WHERE {read.on_leaves}"


def duckdb_on_structs(actions: str, read: Read) -> str:
    columns = ", ".join(f"add.{identifier(path)} AS {name}" for name, path in read.struct_fields().items())
    files = f"(SELECT {UNNESTED}, {columns} FROM {actions})"
    return f"SELECT {SELECTED} FROM {files} WHERE {read.condition()} AND path IS NOT NULL"


def duckdb_spelling(db: duckdb.DuckDBPyConnection, log: Log, read: Read) -> Spelling:
    checkpoint = f"read_parquet([{', '.join(map(quoted, log.parts))}])"
    commits = f"read_ndjson([{', '.join(map(quoted, log.commits))}], columns = {DUCKDB_ACTIONS})"
    on_checkpoint = duckdb_on_structs if log.has_structs else duckdb_on_texts
    query = f"""
        WITH later AS MATERIALIZED (FROM {commits})
        FROM ({on_checkpoint(checkpoint, read)}) ANTI JOIN later ON path = later.remove.path
        UNION ALL {duckdb_on_texts("later", read)}"""
    name = "structs" if log.has_structs else "texts"
    return Spelling("DuckDB", name, lambda: db.sql(query).to_arrow_table(), convert=arrow_rows)


def arrow_rows(files: pa.Table) -> list[dict[str, Any]]:
    return files.to_pylist(maps_as_pydicts="strict")


def of_add(*path: str) -> pl.Expr:
    return reduce(lambda parent, field: parent.struct.field(field), path, pl.col("add"))


def polars_parse(leaf: Leaf) -> pl.Expr:
    text = of_add("stats").str.json_path_match("$" + "".join(f"['{name}']" for name in leaf.path))
    if leaf.sql_type == "TIMESTAMP":
        return text.str.to_datetime("%Y-%m-%dT%H:%M:%S%.fZ")
    return text.cast({"BIGINT": pl.Int64, "TEXT": pl.String, "DECIMAL(38,18)": pl.Decimal(38, 18)}[leaf.sql_type])


def polars_spelling(log: Log, read: Read) -> Spelling:
    in_structs = {name: of_add(*path) for name, path in read.struct_fields().items()}
    in_texts = {name: polars_parse(leaf) for name, leaf in read.leaves().items()}
    in_texts["day"] = of_add("partitionValues", DAY).str.to_date("%Y-%m-%d")
    store = {"storage_options": log.options or None, "credential_provider": None}

    def matches(actions: pl.LazyFrame, values: dict[str, pl.Expr]) -> pl.LazyFrame:
        files = actions.select(*map(of_add, FIELDS), **values)
        return files.filter(pl.sql_expr(read.condition()), pl.col("path").is_not_null()).select(FIELDS)

    def find() -> list[pl.DataFrame]:
        checkpoint = pl.scan_parquet(log.parts, glob=False, **store)
        commits = pl.scan_ndjson(log.commits, schema=POLARS_ACTIONS, **store)
        old, later = pl.collect_all([matches(checkpoint, in_structs), commits])
        removed = later["remove"].struct.unnest()
        return [old.join(removed, on="path", how="anti"), matches(later.lazy(), in_texts).collect()]

    clock = time.perf_counter if log.is_remote else time.process_time
    return Spelling("Polars", "structs", find, clock=clock, convert=polars_rows)


def polars_rows(frames: list[pl.DataFrame]) -> list[dict[str, Any]]:
    return [row for frame in frames for row in frame.to_dicts()]


def kernel_spellings(kernel: Kernel, read: Read) -> list[Spelling]:
    forms = {"as written": read.alternatives}
    if not read.on_leaves:
        # Without a condition on a data column, the kernel takes several times as long. This one keeps every file.
        forms["with any id"] = [[*terms, term("id", 0, 2**62)] for terms in read.alternatives]
    return [
        Spelling("Delta Kernel", name, partial(kernel.files, alternatives), clock=kernel.clock, convert=json.loads)
        for name, alternatives in forms.items()
    ]


def main(log: Log, seed: int) -> None:
    db = connect()
    kernel = Kernel(log)
    offers = []
    for name, read in choose_reads(random.Random(seed)).items():
        spellings = []
        if not log.is_remote:  # DuckDB's package lacks the extension for S3
            spellings.append(duckdb_spelling(db, log, read))
        if log.has_structs:
            spellings.append(polars_spelling(log, read))
        offers.append(Offer(name, read.sql, spellings + kernel_spellings(kernel, read)))
    serve(offers)


if __name__ == "__main__":
    table, seed, *bucket = sys.argv[1:]
    main(Log(Path(table), *bucket), int(seed))
