"""typed_log.py TABLE FILES writes a log whose checkpoint has struct statistics of all common types.

Each file covers a ten-thousandth of each column's values, at a random place. So no row group can be skipped.
"""

import json
import random
import sys
import uuid
from collections.abc import Callable
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any, NamedTuple

import pyarrow as pa
import pyarrow.parquet as pq

VERSION = 1
ROW_GROUP = 250_000
VALUES = 10**9
VALUES_PER_FILE = VALUES // 10_000
EPOCH = datetime(2026, 1, 1, tzinfo=UTC)
STRING_MAP = pa.map_(pa.string(), pa.string())


class Column(NamedTuple):
    delta_type: str
    arrow_type: pa.DataType
    value: Callable[[int], Any]  # of a number below VALUES; for statistics, it keeps the order


def instant(n: int) -> datetime:
    return EPOCH + timedelta(milliseconds=n)


STATISTICS = {
    "id": Column("long", pa.int64(), int),
    "quantity": Column("integer", pa.int32(), int),
    "score": Column("double", pa.float64(), lambda n: n / 1000),
    "price": Column("decimal(12,2)", pa.decimal128(12, 2), lambda n: Decimal(n).scaleb(-2)),
    "account": Column("decimal(38,0)", pa.decimal128(38, 0), Decimal),
    "seen": Column("timestamp", pa.timestamp("us", "UTC"), instant),
    "token": Column("string", pa.string(), lambda n: f"{4 * n:08x}{random.getrandbits(80):020x}"),
    "customer": Column("string", pa.string(), lambda n: f"customer-{n:010}"),
    "stamp": Column("string", pa.string(), lambda n: instant(n).isoformat("T", "milliseconds").replace("+00:00", "Z")),
}
PARTITIONS = {
    "day": Column("date", pa.date32(), lambda n: date(2025, 1, 1) + timedelta(days=n % 730)),
    "region": Column("string", pa.string(), lambda n: f"europe-west{n % 12}"),
}


def struct(**fields: pa.Array) -> pa.StructArray:
    return pa.StructArray.from_arrays(list(fields.values()), list(fields))


def adds(files: int) -> pa.Table:
    starts = {name: random.choices(range(VALUES - VALUES_PER_FILE), k=files) for name in STATISTICS | PARTITIONS}

    def values(columns: dict[str, Column], offset: int = 0) -> pa.StructArray:
        return struct(**{
            name: pa.array([column.value(start + offset) for start in starts[name]], column.arrow_type)
            for name, column in columns.items()
        })

    partitions = values(PARTITIONS)
    texts = [[(name, str(value)) for name, value in row.items()] for row in partitions.to_pylist()]
    add = struct(
        path=pa.array([f"{random.getrandbits(128):032x}.parquet" for _ in range(files)]),
        partitionValues=pa.array(texts, STRING_MAP),
        size=pa.repeat(105 << 20, files),
        modificationTime=pa.repeat(1000 * int(EPOCH.timestamp()), files),
        dataChange=pa.repeat(False, files),
        partitionValues_parsed=partitions,
        stats_parsed=struct(
            numRecords=pa.repeat(1_000_000, files),
            minValues=values(STATISTICS),
            maxValues=values(STATISTICS, VALUES_PER_FILE),
            nullCount=struct(**dict.fromkeys(STATISTICS, pa.repeat(0, files))),
        ),
    )
    return pa.table({"add": add})


def definition() -> list[pa.Table]:
    """Returns the rows of the protocol and the metadata."""
    fields = [
        {"name": name, "type": column.delta_type, "nullable": True, "metadata": {}}
        for name, column in (STATISTICS | PARTITIONS).items()
    ]
    protocol = struct(minReaderVersion=pa.array([1], pa.int32()), minWriterVersion=pa.array([2], pa.int32()))
    metadata = struct(
        id=pa.array([str(uuid.uuid4())]),
        format=struct(provider=pa.array(["parquet"]), options=pa.array([[]], STRING_MAP)),
        schemaString=pa.array([json.dumps({"type": "struct", "fields": fields})]),
        partitionColumns=pa.array([list(PARTITIONS)]),
        configuration=pa.array([[]], STRING_MAP),
    )
    return [pa.table({"protocol": protocol}), pa.table({"metaData": metadata})]


def main(table: Path, files: int) -> None:
    random.seed(1)
    groups = [adds(min(ROW_GROUP, files - done)) for done in range(0, files, ROW_GROUP)]
    log = table / "_delta_log"
    log.mkdir()
    pq.write_table(
        pa.concat_tables(definition() + groups, promote_options="default"),
        log / f"{VERSION:020}.checkpoint.parquet",
        row_group_size=ROW_GROUP,
        store_decimal_as_integer=True,  # as Spark does
    )
    (log / f"{VERSION:020}.json").write_text('{"commitInfo":{"operation":"WRITE"}}\n')


if __name__ == "__main__":
    main(Path(sys.argv[1]), int(sys.argv[2]))
