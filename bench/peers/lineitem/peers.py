"""Runs one action of delta-rs, Polars or DuckDB, and prints how long it took. main.go has the steps."""

import json
import os
import subprocess
import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from urllib.parse import parse_qs

import duckdb
import polars as pl
import pyarrow as pa
import pyarrow.dataset as ds
import pyarrow.parquet as pq
from deltalake import DeltaTable, PostCommitHookProperties, QueryBuilder, WriterProperties, write_deltalake
from pyarrow import csv, fs
from pyarrow import json as jsonl

BATCH_ROWS = 50_000
FILE_ROWS = 100_000
CHANGED_ROWS = 10_000
# deltaskip runs without maintenance, so delta-rs doesn't look for expired commits either.
NO_CLEANUP = {"post_commithook_properties": PostCommitHookProperties(cleanup_expired_logs=False)}


class Location:
    """A folder, or a URL of MinIO with the parameter endpoint."""

    def __init__(self, text: str) -> None:
        self.url, _, query = text.partition("?")
        self.options, self.files = None, fs.LocalFileSystem()
        if not query:
            return
        endpoint = parse_qs(query)["endpoint"][0]
        key, secret, region = (os.environ[f"AWS_{name}"] for name in ("ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "REGION"))
        self.options = {
            "aws_endpoint_url": endpoint, "aws_access_key_id": key, "aws_secret_access_key": secret,
            "aws_region": region, "aws_allow_http": "true", "aws_virtual_hosted_style_request": "false",
        }
        self.files = fs.S3FileSystem(
            endpoint_override=endpoint, access_key=key, secret_key=secret, region=region, force_virtual_addressing=False
        )

    def table(self) -> DeltaTable:
        return DeltaTable(self.url, storage_options=self.options)


def generate(scale: str, data: Path) -> None:
    """Writes all rows, and the rows of the upsert, in Arrow's format."""
    if (data / "changes.arrow").exists():
        return
    program = Path(sys.executable).with_name("tpchgen-cli")
    subprocess.run([program, "parquet", "-s", scale, "--tables=lineitem", f"--output-dir={data}"], check=True)
    file = pq.ParquetFile(data / "lineitem.parquet")
    schema = pa.schema(f.with_type(pa.string()) if pa.types.is_string_view(f.type) else f for f in file.schema_arrow)
    every, first, changes = file.metadata.num_rows // CHANGED_ROWS, 0, []
    with pa.ipc.new_file(data / "rows.arrow", schema) as out:
        for batch in file.iter_batches(BATCH_ROWS):
            out.write_batch(batch := batch.cast(schema))
            changes.append(batch.take(pa.array(range(-first % every, len(batch), every), pa.int64())))
            first += len(batch)
    rows = pa.Table.from_batches(changes).slice(0, CHANGED_ROWS).combine_chunks()
    comment = schema.get_field_index("l_comment")
    with pa.ipc.new_file(data / "changes.arrow", schema) as out:
        out.write_table(rows.set_column(comment, schema.field(comment), pa.array(["changed"] * CHANGED_ROWS)))


def export(action: str, data: Path) -> None:
    """Writes all rows in the format that an action such as shell-csv reads."""
    extension = action.split("-")[1]
    if not (file := data / f"lineitem.{extension}").exists():
        form = "json" if extension == "jsonl" else "csv"
        connect().sql(f"COPY (FROM '{data}/lineitem.parquet') TO '{file}.part' (FORMAT {form})")
        Path(f"{file}.part").rename(file)


def summary(what: str, at: Location) -> str:
    """Describes the rows of a table or of plain files, or the files in the newest checkpoint, in any order."""
    folder, db = at.url.removeprefix("s3://"), connect()
    if what == "checkpoint":
        names = [f.path for f in at.files.get_file_info(fs.FileSelector(f"{folder}/_delta_log", recursive=True))]
        file = pq.ParquetFile(max(n for n in names if n.endswith(".parquet")), filesystem=at.files)
        rows = file.read(columns=["add.path", "add.size"]).flatten().drop_null()
    elif what == "files":
        files = ds.dataset(folder, filesystem=at.files)
        if "l_shipmode" not in files.schema.names:  # DuckDB has it only in the names of folders
            files = ds.dataset(folder, filesystem=at.files, partitioning="hive")
        rows = files.scanner().to_reader()
    else:
        rows = pa.RecordBatchReader.from_stream(QueryBuilder().register("t", at.table()).execute("SELECT * FROM t"))
    columns = ", ".join(f'"{name}"' for name in sorted(rows.schema.names))
    db.register("t", rows)
    return str(db.sql(f"SELECT count(*), sum(hash({columns})) FROM t").fetchall())


def connect() -> duckdb.DuckDBPyConnection:
    return duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})


def load(name: Path) -> pa.Table:
    with pa.OSFile(str(name)) as f:
        return pa.ipc.open_file(f).read_all()


def read_file(action: str, data: Path, whole: bool) -> pa.Table | pa.RecordBatchReader:
    """Reads the file of an action such as shell-csv. For shell-csv-create, PyArrow infers the types."""
    schema = pa.ipc.open_file(data / "changes.arrow").schema
    extension = action.split("-")[1]
    file = data / f"lineitem.{extension}"
    if extension == "csv":
        types = csv.ConvertOptions(column_types=None if action.endswith("-create") else schema)
        return (csv.read_csv if whole else csv.open_csv)(file, convert_options=types)
    if extension == "jsonl":  # this reader has no dates, and is faster with blocks of more than its default size
        read = pa.schema(f.with_type(pa.timestamp("s")) if f.type == pa.date32() else f for f in schema)
        options = jsonl.ReadOptions(block_size=8 << 20), jsonl.ParseOptions(explicit_schema=read)
        return (jsonl.read_json if whole else jsonl.open_json)(file, *options).cast(schema)
    if whole:
        return pq.read_table(file)
    rows = pq.ParquetFile(file)
    return pa.RecordBatchReader.from_batches(rows.schema_arrow, rows.iter_batches())


def delta_rs(action: str, at: Location, data: Path, whole: bool = False) -> Callable[[], object]:
    write = partial(write_deltalake, at.url, storage_options=at.options, **NO_CLEANUP)
    if action.startswith("shell-"):
        return lambda: write(read_file(action, data, whole))
    if action == "checkpoint":
        return lambda: at.table().create_checkpoint()
    if action == "compact":
        snappy = WriterProperties(compression="SNAPPY")  # as in its other writes; compaction defaults to zstd, level 4
        return lambda: at.table().optimize.compact(target_size=256 << 20, writer_properties=snappy, **NO_CLEANUP)
    if action == "delete":
        return lambda: at.table().delete("l_quantity = 7", **NO_CLEANUP)
    if action == "update":
        return lambda: at.table().update({"l_tax": "0"}, predicate="l_quantity = 7", **NO_CLEANUP)
    if action == "upsert":
        changes = load(data / "changes.arrow")
        on = "t.l_orderkey = s.l_orderkey AND t.l_linenumber = s.l_linenumber"
        return lambda: (
            at.table()
            .merge(changes, predicate=on, source_alias="s", target_alias="t", **NO_CLEANUP)
            .when_matched_update_all()
            .when_not_matched_insert_all()
            .execute()
        )
    rows = load(data / "rows.arrow")
    if action == "plain":

        def append_files() -> None:
            for first in range(0, len(rows), FILE_ROWS):
                write(rows.slice(first, FILE_ROWS), mode="append")

        return append_files
    partition_by = ["l_shipmode"] if action == "partition" else None
    return lambda: write(rows, partition_by=partition_by)


def polars(action: str, at: Location, data: Path) -> Callable[[], object]:
    rows = pl.DataFrame(load(data / "rows.arrow"))
    write = partial(rows.write_parquet, compression_level=1, storage_options=at.options)  # deltaskip's level of zstd
    if action == "partition":
        return lambda: write(at.url, partition_by="l_shipmode")
    return lambda: write(f"{at.url}/rows.parquet")


def duck(action: str, at: Location, data: Path) -> Callable[[], object]:
    """The package lacks the extension for S3, so s3fs makes the requests."""
    db = connect()
    db.execute("SET preserve_insertion_order = false")
    if at.options:
        from s3fs import S3FileSystem

        store = S3FileSystem(
            key=at.options["aws_access_key_id"],
            secret=at.options["aws_secret_access_key"],
            client_kwargs={"endpoint_url": at.options["aws_endpoint_url"], "region_name": at.options["aws_region"]},
            config_kwargs={"s3": {"addressing_style": "path"}, "max_pool_connections": 64},
        )
        store.connect()
        db.register_filesystem(store)
    db.register("rows", load(data / "rows.arrow"))
    if action == "partition":
        return lambda: db.table("rows").write_parquet(at.url, partition_by=["l_shipmode"], overwrite=True)
    return lambda: db.table("rows").write_parquet(f"{at.url}/rows.parquet")


def status(name: str) -> int:
    with open("/proc/self/status") as f:
        return next(int(line.split()[1]) for line in f if line.startswith(name))


def main(command: str, table: str, data: str) -> dict[str, object]:
    if command == "generate":
        generate(table, Path(data))
        return {}
    if command == "export":
        export(table, Path(data))
        return {}
    program, action = command.split(":")
    if program == "summary":
        return {"result": summary(action, Location(table))}
    programs: dict[str, Callable[..., Callable[[], object]]] = {
        "delta-rs": delta_rs, "delta-rs whole": partial(delta_rs, whole=True), "Polars": polars, "DuckDB": duck,
    }
    run = programs[program](action, Location(table), Path(data))
    Path("/proc/self/clear_refs").write_text("5")  # forgets the peak of loading
    before, began, processor = status("VmRSS:"), time.monotonic(), time.process_time()
    run()
    seconds, processor = time.monotonic() - began, time.process_time() - processor
    return {"seconds": seconds, "processor": processor, "before": before, "peak": status("VmHWM:")}


if __name__ == "__main__":
    print(json.dumps(main(*sys.argv[1:])))
