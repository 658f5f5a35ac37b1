"""Counts the files that may contain an id within bounds, with other programs than deltaskip.

readers.py delta-rs|DuckDB|PyArrow ENDPOINT TABLE LOWER UPPER range|pairs|prefix

TABLE is a bucket and a folder in it, or a local folder if ENDPOINT is empty.
"""

import contextlib
import glob
import os
import sys
import time

program, endpoint, table, lower, upper, where = sys.argv[1:]
lower, upper = int(lower), int(upper)


@contextlib.contextmanager
def measured():
    began = time.monotonic()
    yield
    print(f"worked {time.monotonic() - began:.6f}s")


def with_delta_rs():
    import pyarrow
    import pyarrow.compute as pc
    from deltalake import DeltaTable

    options = {"AWS_ENDPOINT_URL": endpoint, "AWS_ALLOW_HTTP": "true", "AWS_VIRTUAL_HOSTED_STYLE_REQUEST": "false"}
    with measured():
        opened = DeltaTable(f"s3://{table}", storage_options=options) if endpoint else DeltaTable(table)
        adds = pyarrow.table(opened.get_add_actions(flatten=True))
        print("kept", pc.sum(pc.and_(pc.less_equal(adds["min.id"], upper), pc.greater_equal(adds["max.id"], lower))).as_py())


def with_duckdb():
    """Reads the Parquet files of a local checkpoint, not the log."""
    import duckdb

    c = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})
    names = sorted(glob.glob(f"{table}/_delta_log/_sidecars/*.parquet") or glob.glob(f"{table}/_delta_log/*.parquet"))
    if "stats_parsed" in str(c.read_parquet(names[0]).types):
        bound = "add.stats_parsed.{}Values.id".format
    else:
        bound = "(add.stats->>'$.{}Values.id')::BIGINT".format
    p, lo, hi = "add.partitionValues_parsed.p", "add.stats_parsed.minValues", "add.stats_parsed.maxValues"
    condition = {
        "range": f"{bound('min')} <= {upper} AND {bound('max')} >= {lower}",
        "pairs": f"({p} = 3 AND {lo}.country <= 'DE' AND {hi}.country >= 'DE' AND {lo}.quantity < 100000)"
        f" OR ({p} = 50 AND {lo}.price < 100) OR ({p} = 77 AND {lo}.id <= 78000000 AND {hi}.id >= 77000000)",
        "prefix": f"{lo}.user < 'user-001' AND {hi}.user >= 'user-000'"
        f" AND {hi}.ts >= '2026-02-01 00:00:00Z' AND {lo}.ts < '2026-02-08 00:00:00Z'",
    }[where]
    with measured():
        query = f"SELECT add.path FROM read_parquet({names}) WHERE {condition}"
        print("\nkept", len(c.execute(query).fetchall()))  # a progress bar may precede it


def with_pyarrow():
    """Only reads the columns, and evaluates nothing."""
    from concurrent.futures import ThreadPoolExecutor

    import pyarrow.parquet as pq
    from pyarrow import fs

    store = fs.LocalFileSystem()
    if endpoint:
        store = fs.S3FileSystem(
            access_key=os.environ["AWS_ACCESS_KEY_ID"], secret_key=os.environ["AWS_SECRET_ACCESS_KEY"],
            region="us-east-1", endpoint_override=endpoint, force_virtual_addressing=False)
    parsed = [f"add.stats_parsed.{p}" for p in ("minValues.id", "maxValues.id", "numRecords")]

    def read(name):
        file = pq.ParquetFile(name, filesystem=store, pre_buffer=True)
        return file.read(columns=parsed if "stats_parsed" in str(file.schema) else ["add.stats"]).num_rows

    with measured(), ThreadPoolExecutor(32) as pool:
        names = [f.path for f in store.get_file_info(fs.FileSelector(f"{table}/_delta_log", recursive=True))]
        print("read", sum(pool.map(read, [name for name in names if name.endswith(".parquet")])))


{"delta-rs": with_delta_rs, "DuckDB": with_duckdb, "PyArrow": with_pyarrow}[program]()
