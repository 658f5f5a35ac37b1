"""Runs a job of main.go with delta-rs, and prints its calls.

deltars.py BUCKET JOB

Each process keeps its table open, and tries again after conflicts. Concurrent merges of one process would only
conflict, so the rows of all its callers go into one merge.
"""

import json
import multiprocessing
import os
import random
import sys
import time
from concurrent.futures import ProcessPoolExecutor

import pyarrow
from deltalake import CommitProperties, DeltaTable, write_deltalake
from deltalake.exceptions import CommitFailedError

bucket, job = sys.argv[1], json.loads(sys.argv[2])
forking = multiprocessing.get_context("fork")  # saves importing the libraries in each process
opened = forking.Barrier(job["Processes"], timeout=120)
patient = CommitProperties(max_commit_retries=1_000_000)


def write(table: DeltaTable, keys: list[int], deadline: float) -> bool:
    """Returns whether the rows were written."""
    distinct = sorted(set(keys)) if job["Rows"] else keys
    rows = pyarrow.table({"id": distinct, "v": [1] * len(distinct)})
    if not job["Rows"]:
        write_deltalake(table, rows, mode="append", commit_properties=patient)
        return True
    while time.monotonic() < deadline:
        table.update_incremental()
        merge = table.merge(rows, "t.id = s.id", source_alias="s", target_alias="t", commit_properties=patient)
        try:
            merge.when_matched_update_all().when_not_matched_insert_all().execute()
            return True
        except CommitFailedError:
            time.sleep(random.random())
    return False


def work(process: int) -> list[dict[str, float]]:
    table = DeltaTable(f"s3://{bucket}/{job['Table']}", storage_options={
        "AWS_ENDPOINT_URL": "http://" + job["Addresses"][process], "AWS_ALLOW_HTTP": "true",
        "AWS_VIRTUAL_HOSTED_STYLE_REQUEST": "false", "AWS_EC2_METADATA_DISABLED": "true",
        **{name: os.environ[name] for name in ["AWS_REGION", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"]},
    })
    own = max(job["Rows"] // job["Processes"], 1)
    calls: list[dict[str, float]] = []
    opened.wait()
    start = time.monotonic()
    while True:
        pause = random.expovariate(1) * job["Pause"]
        if time.monotonic() - start + pause >= job["Seconds"]:
            return calls
        time.sleep(pause)
        keys = [process + job["Processes"] * random.randrange(own) for _ in range(job["Callers"])]
        began = time.monotonic() - start
        written = write(table, keys, start + 2 * job["Seconds"])
        ended = time.monotonic() - start
        calls += [{"Began": began, "Ended": ended, "Key": key, "GaveUp": not written} for key in keys]


with ProcessPoolExecutor(job["Processes"], forking) as pool:
    print(json.dumps([call for calls in pool.map(work, range(job["Processes"])) for call in calls]))
