"""Measures how long delta-rs waits for a distant store when it appends.

appends.py FAR NEAR TABLE REPEATS

FAR and NEAR are endpoints of the same store. The appends of other writers use NEAR. Prints the seconds of each step.
"""

import json
import os
import sys
import time

import pyarrow
from deltalake import DeltaTable, write_deltalake
from deltalake.transaction import AddAction, PostCommitHookProperties

far, near, name, repeats = sys.argv[1:]
files = 0
row = pyarrow.table({"id": [1]})
# deltaskip writes checkpoints in the background, so leave them out here.
hooks = PostCommitHookProperties(create_checkpoint=False, cleanup_expired_logs=False)


def open_table(endpoint):
    return DeltaTable(f"s3://peers/{name}", storage_options={
        "AWS_ENDPOINT_URL": endpoint, "AWS_ALLOW_HTTP": "true", "AWS_VIRTUAL_HOSTED_STYLE_REQUEST": "false",
        "AWS_REGION": "us-east-1", "AWS_ACCESS_KEY_ID": os.environ["AWS_ACCESS_KEY_ID"],
        "AWS_SECRET_ACCESS_KEY": os.environ["AWS_SECRET_ACCESS_KEY"], "AWS_EC2_METADATA_DISABLED": "true"})


def append(table):
    """Commits a new file, and moves the table on to the version that has it. delta-rs only does the latter if it is asked to."""
    global files
    files += 1
    stats = '{"numRecords":10,"minValues":{"id":0},"maxValues":{"id":9},"nullCount":{"id":0}}'
    add = AddAction(f"delta-rs-{files}.parquet", 10, {}, int(time.time() * 1000), True, stats)
    table.create_write_transaction([add], "append", table.schema(), post_commithook_properties=hooks)
    table.update_incremental()


def seconds(step, before=lambda: None):
    """Returns the shortest time of a step."""
    times = []
    for _ in range(int(repeats)):
        before()
        began = time.perf_counter()
        step()
        times.append(time.perf_counter() - began)
    return min(times)


def others():
    for _ in range(3):
        append(stranger)


def append_row():
    """Writes a data file and commits it. This also moves the table on."""
    write_deltalake(table, row, mode="append", post_commithook_properties=hooks)


opening = seconds(lambda: open_table(far))
table, stranger = open_table(far), open_table(near)
append(table)
again = seconds(lambda: append(table))
rows = seconds(append_row)
raced = seconds(append_row, others)  # append takes longer
print(json.dumps([opening, again, rows, raced]))
