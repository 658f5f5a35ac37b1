"""Writes a topic to a table with confluent-kafka, PyArrow and delta-rs, until it is killed.

deltars.py JOB

PyArrow parses thousands of messages at a time, without Debezium's schema. One thread commits a batch with its offsets
while the other fetches the next one.
"""

import json
import sys
from concurrent.futures import Future, ThreadPoolExecutor

import pyarrow as pa
import pyarrow.compute as pc
from confluent_kafka import Consumer, Message, TopicPartition
from deltalake import CommitProperties, DeltaTable, Transaction, write_deltalake
from pyarrow.json import ParseOptions, ReadOptions, read_json
from topics import COLUMNS, PARTITIONS, SCHEMA, VALUE_PREFIX, storage

job = json.loads(sys.argv[1])
table = DeltaTable(f"s3://{job['Bucket']}/{job['Table']}", storage_options=storage(job["Store"]))
# PyArrow reads a date only as a timestamp.
PLAIN = pa.schema(f.with_type(pa.timestamp("s")) if f.type == pa.date32() else f for f in SCHEMA)
ROW = pa.struct(f.with_type(pa.int32()) if f.type == pa.date32() else f for f in SCHEMA)
EVENT = pa.schema([("before", pa.struct([SCHEMA[0]])), ("after", ROW), ("op", pa.string())])


def parse(messages: list[Message]) -> pa.Table:
    def read(lines: list[bytes], schema: pa.Schema) -> pa.Table:
        options = ParseOptions(explicit_schema=schema, unexpected_field_behavior="ignore")
        return read_json(pa.BufferReader(b"\n".join(lines)), ReadOptions(use_threads=False), options)

    if job["Format"] == "json":
        return read(list(map(Message.value, messages)), PLAIN).cast(SCHEMA)
    start = len(VALUE_PREFIX)
    events = read([v[start:-1] for v in map(Message.value, messages) if v] or [b""], EVENT).flatten()
    columns = {name: events["after." + name].cast(column) for name, (column, _) in COLUMNS.items()}
    columns["o_orderkey"] = pc.coalesce(events["after.o_orderkey"], events["before.o_orderkey"])
    return pa.table({**columns, "op": events["op"]})


def commit(rows: pa.Table, positions: list[TopicPartition]) -> None:
    offsets = [Transaction(f"kafka_delta_ingest-{p.partition}", p.offset - 1) for p in positions if p.offset > 0]
    properties = CommitProperties(app_transactions=offsets)
    if job["Format"] == "json":
        write_deltalake(table, rows, mode="append", commit_properties=properties)
        return
    keys = pa.table({"key": rows["o_orderkey"], "i": pa.arange(0, len(rows))})
    newest = rows.take(keys.group_by("key").aggregate([("i", "max")])["i_max"])
    values = {name: "s." + name for name in COLUMNS}
    merge = table.merge(newest, "t.o_orderkey = s.o_orderkey", "s", "t", commit_properties=properties)
    merge = merge.when_matched_delete("s.op = 'd'").when_matched_update(values)
    merge.when_not_matched_insert(values, "s.op != 'd'").execute()


def main() -> None:
    consumer = Consumer({
        "bootstrap.servers": job["Broker"], "group.id": job["Table"], "enable.auto.commit": False,
        "enable.auto.offset.store": False, "fetch.queue.backoff.ms": 5,  # the default stalls a backlog for a second
    })
    partitions = [TopicPartition(job["Topic"], p, 0) for p in range(PARTITIONS)]
    consumer.assign(partitions)
    committer = ThreadPoolExecutor(1)
    running: Future[None] = committer.submit(lambda: None)
    while True:
        parts, count = [], 0
        while count < job["Batch"]:
            wanted = min(10_000, job["Batch"] - count)
            if messages := consumer.consume(wanted, 0.02 if job["Rate"] else 0.5):
                parts.append(parse(messages))
                count += len(messages)
            if parts and len(messages) < wanted and running.done():
                break
        running.result()
        running = committer.submit(commit, pa.concat_tables(parts), consumer.position(partitions))


main()
