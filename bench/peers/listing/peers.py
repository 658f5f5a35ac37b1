"""peers.py TABLE SEED lets DuckDB, Polars and Delta Kernel list the files of a table in use that reads may match."""

import json
import random
import re
import sys
from collections.abc import Callable
from functools import partial, reduce
from pathlib import Path
from typing import NamedTuple

import polars as pl
from delta_kernel import Alternatives, Kernel, Term
from turns import Offer, Spelling, connect, quoted, serve
from used_log import COLUMNS, DAY, checkpoint_of, physical, version_of

Find = Callable[[], list[str]]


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

    def condition(self) -> str:
        return " AND ".join(f"({part})" for part in (self.on_partition, self.on_leaves) if part)


def overlaps(column: str, low: object, high: object) -> str:
    """Returns the condition for a range of values. A file without statistics may match."""
    return f"coalesce({leaf_name('min', column)} <= {high} AND {leaf_name('max', column)} >= {low}, true)"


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
        on_leaves=" OR ".join(overlaps(column, value, value) for value in values),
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


def on_texts(files: str, read: Read) -> str:
    """Returns a query on files with path, day and stats. It parses each text once, and only if its day matches."""
    if read.on_partition:
        files += f" WHERE {read.on_partition}"
    leaves = read.leaves()
    if not leaves:
        return f"SELECT path FROM {files}"
    keys = [f"$.{identifier(leaf.path)}" for leaf in leaves.values()]
    texts = f"SELECT path, json_extract_string(stats, {keys}) AS texts FROM {files}"
    values = ", ".join(f"texts[{i}]::{leaf.sql_type} AS {name}" for i, (name, leaf) in enumerate(leaves.items(), 1))
    return f"SELECT path FROM (SELECT path, {values} FROM ({texts})) WHERE {read.on_leaves}"


class Log:
    """A checkpoint and the commits after it. Only the names of its files are kept from one run to the next."""

    def __init__(self, table: Path) -> None:
        version, self.parts = checkpoint_of(table)
        self.commits = [file for file in table.glob("_delta_log/[0-9]*.json") if version_of(file) > version]
        self.checkpoint = f"read_parquet([{', '.join(map(quoted, self.parts))}])"
        self.has_structs = "stats_parsed" in dict(pl.scan_parquet(self.parts).collect_schema()["add"])
        self.db = connect()

    def spellings(self, read: Read) -> list[Spelling]:
        if not self.has_structs:
            return [Spelling("DuckDB", "texts", self.with_commits(self.duckdb_on_texts(read), read))]
        fields = {name: ["stats_parsed", *leaf.path] for name, leaf in read.leaves().items()}
        fields |= {"day": ["partitionValues_parsed", DAY], "path": ["path"]}
        return [
            Spelling("DuckDB", "structs", self.with_commits(self.duckdb_on_structs(read, fields), read)),
            Spelling("Polars", "structs", self.with_commits(self.polars_on_structs(read, fields), read)),
        ]

    def paths(self, query: str) -> list[str]:
        return [path for (path,) in self.db.sql(query).fetchall()]

    def duckdb_on_texts(self, read: Read) -> Find:
        columns = f"add.path AS path, add.partitionValues['{DAY}']::DATE AS day, add.stats AS stats"
        query = on_texts(f"(SELECT {columns} FROM {self.checkpoint} WHERE add.path IS NOT NULL)", read)
        return lambda: self.paths(query)

    def duckdb_on_structs(self, read: Read, fields: dict[str, list[str]]) -> Find:
        columns = ", ".join(f"add.{identifier(path)} AS {name}" for name, path in fields.items())
        files = f"(SELECT {columns} FROM {self.checkpoint})"
        return lambda: self.paths(f"SELECT path FROM {files} WHERE {read.condition()} AND path IS NOT NULL")

    def polars_on_structs(self, read: Read, fields: dict[str, list[str]]) -> Find:
        columns = [
            reduce(lambda parent, field: parent.struct.field(field), path, pl.col("add")).alias(name)
            for name, path in fields.items()
        ]

        def find() -> list[str]:
            files = pl.scan_parquet(self.parts).select(columns)
            matches = files.filter(pl.sql_expr(read.condition()), pl.col("path").is_not_null())
            return matches.select("path").collect()["path"].to_list()

        return find

    def with_commits(self, in_checkpoint: Find, read: Read) -> Find:
        """Applies the later commits. No file of these logs is added twice, so a path identifies a file."""
        query = on_texts("(SELECT path, day::DATE AS day, stats FROM added)", read)
        columns = dict.fromkeys(["path", "day", "stats"], pl.String)

        def find() -> list[str]:
            actions = [json.loads(line) for commit in self.commits for line in commit.read_text().splitlines()]
            removed = {action["remove"]["path"] for action in actions if "remove" in action}
            adds = [action["add"] for action in actions if "add" in action]
            rows = [(add["path"], add["partitionValues"][DAY], add.get("stats")) for add in adds]
            self.db.register("added", pl.DataFrame(rows, columns, orient="row"))
            return [path for path in in_checkpoint() if path not in removed] + self.paths(query)

        return find


def kernel_spellings(kernel: Kernel, read: Read) -> list[Spelling]:
    forms = {"as written": read.alternatives}
    if not read.on_leaves:
        # Without a condition on a data column, the kernel takes several times as long. This one keeps every file.
        forms["with any id"] = [[*terms, term("id", 0, 2**62)] for terms in read.alternatives]
    return [
        Spelling("Delta Kernel", name, partial(kernel.paths, alternatives), clock=kernel.clock)
        for name, alternatives in forms.items()
    ]


def main(table: Path, seed: int) -> None:
    log = Log(table)
    kernel = Kernel(table, log.has_structs)
    reads = choose_reads(random.Random(seed))
    serve([Offer(name, read.sql, log.spellings(read) + kernel_spellings(kernel, read)) for name, read in reads.items()])


if __name__ == "__main__":
    main(Path(sys.argv[1]), int(sys.argv[2]))
