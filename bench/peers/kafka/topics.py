"""Makes the topics and tables of main.go, and checks the rows that the programs have written.

topics.py prepare|produce|check JOB

The rows are TPC-H's orders. Message i of a topic has offset i // 4 in partition i % 4.
"""

import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import duckdb
import pyarrow as pa
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from deltalake import DeltaTable, QueryBuilder, write_deltalake

PARTITIONS = 4
TABLE_ROWS = 10_000_000
FILE_ROWS = 1_000_000
# Each column's type in the table, and in Debezium's schema with decimal.handling.mode=string.
COLUMNS = {
    "o_orderkey": (pa.int64(), "int64"), "o_custkey": (pa.int64(), "int64"), "o_orderstatus": (pa.string(), "string"),
    "o_totalprice": (pa.decimal128(15, 2), "string"), "o_orderdate": (pa.date32(), "int32"),
    "o_orderpriority": (pa.string(), "string"), "o_clerk": (pa.string(), "string"),
    "o_shippriority": (pa.int32(), "int32"), "o_comment": (pa.string(), "string"),
}
SCHEMA = pa.schema((name, types[0]) for name, types in COLUMNS.items())
NAMES = ", ".join(COLUMNS)
SOURCE = {
    "version": "3.3.0.Final", "connector": "postgresql", "name": "shop", "ts_ms": 1767225600000, "snapshot": "false",
    "db": "shop", "schema": "public", "table": "orders", "txId": 7041, "lsn": 24023128,
}

Job = dict[str, Any]


def storage(address: str) -> dict[str, str]:
    return {
        "AWS_ENDPOINT_URL": "http://" + address, "AWS_ALLOW_HTTP": "true",
        "AWS_VIRTUAL_HOSTED_STYLE_REQUEST": "false", "AWS_EC2_METADATA_DISABLED": "true",
        **{name: os.environ[name] for name in ["AWS_REGION", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"]},
    }


def connect(job: Job) -> duckdb.DuckDBPyConnection:
    """Returns a database whose view orders numbers the rows as n."""
    db = duckdb.connect(config={"autoinstall_known_extensions": False})
    orders = db.read_parquet(f"{job['Folder']}/orders.parquet", file_row_number=True)
    orders.select(f"file_row_number AS n, {NAMES}").create_view("orders")
    return db


def prefix(name: str, fields: list[dict[str, Any]]) -> bytes:
    """Returns the start of a message of Kafka Connect, up to its payload."""
    schema = {"type": "struct", "fields": fields, "optional": False, "name": "shop.public.orders." + name}
    return b'{"schema":' + json.dumps(schema, separators=(",", ":")).encode() + b',"payload":'


def field(name: str, kind: str, /, **more: Any) -> dict[str, Any]:
    return {"type": kind, "optional": True, **more, "field": name}


ROW = [
    field(name, kind, **({"name": "io.debezium.time.Date", "version": 1} if column == pa.date32() else {}))
    for name, (column, kind) in COLUMNS.items()
]
KEY_PREFIX = prefix("Key", ROW[:1])
VALUE_PREFIX = prefix("Envelope", [
    field("before", "struct", fields=ROW, name="shop.public.orders.Value"),
    field("after", "struct", fields=ROW, name="shop.public.orders.Value"),
    field("source", "struct", fields=[field(k, "string" if isinstance(v, str) else "int64") for k, v in SOURCE.items()],
          name="io.debezium.connector.postgresql.Source"),
    field("op", "string"), field("ts_ms", "int64"),
])


def generate(job: Job, db: duckdb.DuckDBPyConnection) -> None:
    """Writes the messages of a job's format, each with the row that it stands for."""
    if job["Format"] == "json":
        rows = f"SELECT n AS i, 'c' AS op, * FROM orders WHERE n < {job['Messages']}"
        text = f"NULL::VARCHAR AS key, to_json(struct_pack({NAMES}))::VARCHAR AS value"
    else:
        # Of 20 messages in a partition, 16 update a random row, 2 insert one, 1 deletes one, and 1 is its tombstone.
        rows = f"""
            SELECT i, op, orders.* REPLACE ((o_totalprice + i % 1000)::DECIMAL(15, 2) AS o_totalprice)
            FROM (SELECT i, i // {PARTITIONS} AS place, i % {PARTITIONS} AS part,
                    CASE place % 20 WHEN 0 THEN 'c' WHEN 10 THEN 'c' WHEN 18 THEN 'd' WHEN 19 THEN 'tombstone'
                        ELSE 'u' END AS op,
                    (hash((place - (op = 'tombstone')::INT) * {PARTITIONS} + part) % {TABLE_ROWS // PARTITIONS})::BIGINT
                        AS random,
                    if(op = 'c', {TABLE_ROWS // PARTITIONS} + place // 10, random) * {PARTITIONS} + part AS n
                FROM range({job['Messages']}) t(i)) JOIN orders USING (n)"""
        after = NAMES.replace("o_totalprice", "o_totalprice := o_totalprice::VARCHAR")
        after = after.replace("o_orderdate", "o_orderdate := o_orderdate - DATE '1970-01-01'")
        before = ", ".join(f"{name} := NULL" for name in list(COLUMNS)[1:])
        source = json.dumps(SOURCE, separators=(",", ":"))
        text = f"""to_json(struct_pack(o_orderkey))::VARCHAR AS key, if(op = 'tombstone', NULL, to_json({{
            before: if(op = 'd', struct_pack(o_orderkey, {before}), NULL),
            after: if(op = 'd', NULL, struct_pack({after})),
            source: '{source}'::JSON, op: op, ts_ms: {SOURCE['ts_ms']} + i // 10}})::VARCHAR) AS value"""
    db.sql(f"SELECT *, {text} FROM ({rows}) ORDER BY i").write_parquet(f"{job['Folder']}/{job['Format']}.parquet")


def messages(job: Job, db: duckdb.DuckDBPyConnection) -> Iterator[tuple[bytes | None, bytes | None]]:
    file = db.read_parquet(f"{job['Folder']}/{job['Format']}.parquet")
    for batch in file.select("encode(key), encode(value)").to_arrow_reader(1000):
        for key, value in zip(batch[0].to_pylist(), batch[1].to_pylist(), strict=True):
            yield (key and KEY_PREFIX + key + b"}", value and VALUE_PREFIX + value + b"}") if key else (None, value)


def produce(job: Job, db: duckdb.DuckDBPyConnection) -> None:
    """Creates the topic, prints the time at which its first message is due, and sends the messages."""
    broker = {"bootstrap.servers": job["Broker"]}
    admin = AdminClient(broker)
    retention = "60000" if job["Rate"] else "-1"
    admin.create_topics([NewTopic(job["Topic"], PARTITIONS, config={"retention.ms": retention})])[job["Topic"]].result()
    producer = Producer({**broker, "compression.type": "lz4", "linger.ms": 10, "enable.idempotence": True})
    began = time.time()
    print(began, flush=True)
    for i, (key, value) in enumerate(messages(job, db)):
        producer.produce(job["Topic"], value, key, i % PARTITIONS)
        if job["Rate"] and i % 50 == 49:
            producer.poll(0)
            time.sleep(max(began + (i + 50) / job["Rate"] - time.time(), 0))
        elif not job["Rate"] and i % 10_000 == 0:
            producer.flush()
    producer.flush()


def prepare(job: Job, db: duckdb.DuckDBPyConnection) -> None:
    """Fills the topic of a format, and lets delta-rs write the table from which its runs start."""
    generate(job, db)
    produce(job, db)
    url, options = f"s3://{job['Bucket']}/{job['Format']}", storage(job["Store"])
    DeltaTable.create(url, SCHEMA, storage_options=options)
    for first in range(0, TABLE_ROWS if job["Format"] == "debezium" else 0, FILE_ROWS):
        rows = db.sql(f"SELECT {NAMES} FROM orders WHERE n >= {first} AND n < {first + FILE_ROWS}").to_arrow_table()
        write_deltalake(url, rows.cast(SCHEMA).combine_chunks(), mode="append", storage_options=options)


def check(job: Job, db: duckdb.DuckDBPyConnection) -> None:
    """Lets delta-rs read a version, whose rows must be those of the messages before its offsets."""
    db.read_parquet(f"{job['Folder']}/{job['Format']}.parquet").create_view("messages")
    seen = f"FROM messages WHERE i // {PARTITIONS} < {job['Offsets']}[i % {PARTITIONS} + 1]"
    model = f"SELECT hash({NAMES}) AS h {seen}"
    if job["Format"] == "debezium":
        model = f"""SELECT arg_max(hash({NAMES}), i) AS h {seen} GROUP BY n HAVING arg_max(op, i) IN ('c', 'u')
            UNION ALL SELECT hash({NAMES}) FROM orders WHERE n < {TABLE_ROWS} AND n NOT IN (SELECT n {seen})"""
    table = DeltaTable(f"s3://{job['Bucket']}/{job['Table']}", job["Version"], storage(job["Store"]))
    db.register("t", pa.RecordBatchReader.from_stream(QueryBuilder().register("t", table).execute("SELECT * FROM t")))
    got = db.sql(f"SELECT count(*), sum(hash({NAMES})) FROM t").fetchall()
    want = db.sql(f"SELECT count(*), sum(h) FROM ({model})").fetchall()
    if got != want:
        sys.exit(f"the number of rows and the sum of their hashes are {got}; want {want}")


if __name__ == "__main__":
    given = json.loads(sys.argv[2])
    if not Path(given["Folder"], "orders.parquet").exists():
        program = Path(sys.executable).with_name("tpchgen-cli")
        subprocess.run([program, "parquet", "-s", "7", "--tables=orders", "--output-dir", given["Folder"]], check=True)
    {"prepare": prepare, "produce": produce, "check": check}[sys.argv[1]](given, connect(given))
