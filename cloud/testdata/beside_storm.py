"""Appends with delta-rs to a table that other processes write to, and reads it in the end.

beside_storm.py ENDPOINT TABLE COMMITS

It prints the same as ../../spark/storm.py, without streams.
"""

import os
import sys
import time

import pyarrow
from deltalake import DeltaTable, QueryBuilder, write_deltalake
from deltalake.exceptions import CommitFailedError

endpoint, url, commits = sys.argv[1:]
options = {
    "AWS_ENDPOINT_URL": endpoint, "AWS_ALLOW_HTTP": "true", "AWS_VIRTUAL_HOSTED_STYLE_REQUEST": "false",
    "AWS_EC2_METADATA_DISABLED": "true",
    **{name: os.environ[name] for name in ["AWS_REGION", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"]},
}


def show(way: str, batches: object, columns: list[str]) -> None:
    for row in pyarrow.table(batches).select(columns).to_pylist():
        print(way, *row.values())


def append(key: int) -> None:
    """Appends a row. delta-rs gives up if it loses to a commit that removes a file, or marks rows of one."""
    while True:
        table.update_incremental()
        try:
            write_deltalake(table, pyarrow.table({"id": [key], "v": [key]}), mode="append")
            return
        except CommitFailedError:
            time.sleep(0.2)


table = DeltaTable(url, storage_options=options)
for n in range(int(commits)):
    key = -2_000_000 - n
    append(key)
    print("committed", key, key, flush=True)
    time.sleep(1)
print("done", flush=True)
sys.stdin.read()
table.update_incremental()
show("rows", QueryBuilder().register("t", table).execute("SELECT * FROM t"), ["id", "v"])
show("changes", table.load_cdf(starting_version=0), ["id", "v", "_commit_version", "_change_type"])
