"""deltars_table.py DIR FILES lets delta-rs write the log of a table with 32 columns and no partitions.

delta-rs computes the statistics of some thousand real files. The adds repeat them with other bounds of id: the file of
rank r has the ids from r * IDS to r * IDS + IDS / 2, and the ranks are in random order. delta-rs writes the commits and
the checkpoint with its defaults.
"""

import itertools
import json
import pathlib
import random
import re
import sys
import tempfile
import uuid
from datetime import UTC, datetime, timedelta

import pyarrow as pa
from deltalake import DeltaTable, write_deltalake
from deltalake.transaction import AddAction

IDS = 1_000_000
REAL_FILES = 4000  # their statistics fill several pages, so repeating them doesn't help compression
OPEN_FILES = 200
PER_COMMIT = 50_000
TIMESTAMP = pa.timestamp("us", "UTC")
TYPES = [pa.int64(), pa.string(), TIMESTAMP, pa.float64(), pa.string(), pa.int32(), pa.string(), pa.int64()]
SCHEMA = pa.schema([(f"column_{i:02}" if i else "id", TYPES[i % len(TYPES)]) for i in range(32)])
rng = random.Random(1)


def random_value(kind: pa.DataType) -> object:
    if kind == pa.string():
        return f"{rng.getrandbits(128):032x}"[: rng.randint(4, 32)]
    if kind == TIMESTAMP:
        return datetime(2026, 1, 1, tzinfo=UTC) + timedelta(milliseconds=rng.randrange(3 * 10**10))
    if kind == pa.float64():
        return round(rng.random() * 1e4, rng.randint(1, 8))
    return rng.randrange(10 ** rng.randint(2, 9))


def real_statistics(files: int) -> list[str]:
    """Lets delta-rs write files of two rows, and returns their statistics."""
    rows = pa.table([[random_value(field.type) for _ in range(2 * files)] for field in SCHEMA], schema=SCHEMA)
    rows = rows.append_column("file", pa.array(row // 2 for row in range(2 * files)))
    with tempfile.TemporaryDirectory() as scratch:
        write_deltalake(scratch, rows, partition_by=["file"])  # a partition column has no statistics
        lines = pathlib.Path(scratch, "_delta_log", f"{0:020}.json").read_text().splitlines()
    return [action["add"]["stats"] for action in map(json.loads, lines) if "add" in action]


def new_add(rank: int, statistics: str) -> AddAction:
    start, middle, end = re.split(r'"id":\d+', statistics, maxsplit=2)  # the minimum and the maximum come first
    text = f'{start}"id":{rank * IDS}{middle}"id":{rank * IDS + IDS // 2}{end}'
    path = f"part-00000-{uuid.UUID(int=rng.getrandbits(128))}-c000.snappy.parquet"
    return AddAction(path, 105 << 20, {}, 1767225600000, True, text)


def main(table: str, files: int) -> None:
    statistics: list[str] = []
    while len(statistics) < min(files, REAL_FILES):
        statistics += real_statistics(OPEN_FILES)
    adds = map(new_add, rng.sample(range(files), files), itertools.cycle(statistics))
    DeltaTable.create(table, SCHEMA)
    while some := list(itertools.islice(adds, PER_COMMIT)):
        newest = DeltaTable(table)
        newest.create_write_transaction(some, "append", newest.schema())
    DeltaTable(table).create_checkpoint()


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
