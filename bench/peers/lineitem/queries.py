"""Runs a query of delta-rs, Polars or DuckDB with each parameter, and prints how long each took.

queries.py PROGRAM STEP ENDPOINT TABLE PARAMETER...  TABLE is a folder, which is in the bucket if there is an ENDPOINT
queries.py write DATA TABLE
"""

import json
import os
import sys
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

import pyarrow as pa

FILE_ROWS = 100_000

Query = Callable[[str, str], Iterable[Any]]  # from columns and a predicate to batches


def write(data: str, table: str) -> None:
    """Lets delta-rs write the rows in the order of l_shipdate, with its defaults, and a checkpoint."""
    from deltalake import DeltaTable, write_deltalake

    if Path(table, "_delta_log", "_last_checkpoint").exists():
        return
    with pa.OSFile(f"{data}/rows.arrow") as f:
        rows = pa.ipc.open_file(f).read_all().sort_by("l_shipdate")
    for at in range(0, len(rows), FILE_ROWS):
        write_deltalake(table, rows.slice(at, FILE_ROWS), mode="append" if at else "overwrite")
    DeltaTable(table).create_checkpoint()


def sql(step: str, parameter: str) -> tuple[str, str]:
    if step == "lookup":
        return "*", f"l_orderkey = {int(parameter)} AND l_linenumber = 1"
    if step == "q6":
        dates = f"l_shipdate >= DATE '{int(parameter)}-01-01' AND l_shipdate < DATE '{int(parameter) + 1}-01-01'"
        return "l_extendedprice, l_discount", f"{dates} AND l_discount BETWEEN 0.05 AND 0.07 AND l_quantity < 24"
    return "*", "true"


def storage_options(endpoint: str) -> dict[str, str] | None:
    if not endpoint:
        return None
    keys = {name.lower(): os.environ[name] for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_REGION")}
    return keys | {
        "aws_endpoint_url": f"http://{endpoint}",
        "aws_allow_http": "true",
        "aws_virtual_hosted_style_request": "false",
    }


def delta_rs(endpoint: str, table: str) -> Callable[[], Query]:
    from deltalake import DeltaTable, QueryBuilder

    def opened() -> Query:
        db = QueryBuilder().register("t", DeltaTable(table, storage_options=storage_options(endpoint)))
        return lambda columns, where: db.execute(f"SELECT {columns} FROM t WHERE {where}")

    return opened


def polars(endpoint: str, table: str) -> Callable[[], Query]:
    import polars as pl
    from deltalake import DeltaTable

    def opened() -> Query:
        options = storage_options(endpoint)
        rows = pl.scan_delta(DeltaTable(table, storage_options=options), storage_options=options)
        return lambda columns, where: [rows.filter(pl.sql_expr(where)).select(columns.split(", ")).collect()]

    return opened


def duck(endpoint: str, table: str) -> Callable[[], Query]:
    """Reads the Parquet files without the log. The package lacks the extension for S3, so s3fs makes the requests."""
    import duckdb

    db = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})
    db.execute("SET enable_progress_bar = false; SET parquet_metadata_cache = true")
    db.execute("SET preserve_insertion_order = false")
    if endpoint:
        from s3fs import S3FileSystem

        store = S3FileSystem(
            key=os.environ["AWS_ACCESS_KEY_ID"],
            secret=os.environ["AWS_SECRET_ACCESS_KEY"],
            client_kwargs={"endpoint_url": f"http://{endpoint}", "region_name": os.environ["AWS_REGION"]},
            config_kwargs={"s3": {"addressing_style": "path"}, "max_pool_connections": 64},
            default_cache_type="none",
        )
        store.connect()
        db.register_filesystem(store)
        db.execute("SET threads = 32; SET async_threads = 32")  # each thread waits for one request
        db.execute("SET validate_external_file_cache = 'NO_VALIDATION'")

    def opened() -> Query:
        files = [name for (name,) in db.execute("FROM glob(?)", [f"{table}/*.parquet"]).fetchall()]
        rows = f"read_parquet({files})"
        return lambda columns, where: db.sql(f"SELECT {columns} FROM {rows} WHERE {where}").to_arrow_reader(FILE_ROWS)

    return opened


def cents(prices: Any) -> int:
    """Sums the low words of decimals."""
    arrays = pa.chunked_array(prices).chunks
    return sum(sum(memoryview(a.buffers()[1]).cast("q")[2 * a.offset : 2 * (a.offset + len(a)) : 2]) for a in arrays)


def main(program: str, step: str, endpoint: str, table: str, *parameters: str) -> dict[str, object]:
    if endpoint:
        table = f"s3://peers/{table}"
    opened = {"delta-rs": delta_rs, "Polars": polars, "DuckDB": duck}[program](endpoint, table)
    seconds, rows = [], []
    began = time.monotonic()
    query = opened()
    for parameter in parameters:
        prices = [batch["l_extendedprice"] for batch in query(*sql(step, parameter))]
        seconds.append(time.monotonic() - began)
        rows.append(f"{sum(map(len, prices))} {sum(cents(p) for p in prices if len(p))}")
        began = time.monotonic()
    return {"seconds": seconds[0], "later": seconds[1:], "result": ", ".join(rows)}


if __name__ == "__main__":
    if sys.argv[1] == "write":
        write(*sys.argv[2:])
        print("{}")
    else:
        print(json.dumps(main(*sys.argv[1:])))
