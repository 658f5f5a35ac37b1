"""Tells the peers where a log is."""

import os
from pathlib import Path

import polars as pl
from used_log import checkpoint_of, version_of

FIELDS = ["path", "size", "partitionValues", "deletionVector"]  # what a reader of a file's rows needs


class Log:
    """A checkpoint and the commits after it. Only the names of its files are kept from one run to the next.

    With a URL and an endpoint, the names are those of the table's copy in a bucket.
    """

    def __init__(self, table: Path, url: str = "", endpoint: str = "") -> None:
        version, parts = checkpoint_of(table)
        commits = [file for file in table.glob("_delta_log/[0-9]*.json") if version_of(file) > version]
        self.location = url or str(table)
        self.parts = [f"{self.location}/{file.relative_to(table)}" for file in parts]
        self.commits = [f"{self.location}/{file.relative_to(table)}" for file in commits]
        self.has_structs = "stats_parsed" in dict(pl.scan_parquet(parts).collect_schema()["add"])
        self.is_remote = bool(url)
        self.options = storage_options(endpoint) if url else {}


def storage_options(endpoint: str) -> dict[str, str]:
    """Returns the options of Rust's object_store, which Polars and Delta Kernel use."""
    return {
        "aws_endpoint_url": endpoint,
        "aws_region": os.environ["AWS_REGION"],
        "aws_access_key_id": os.environ["AWS_ACCESS_KEY_ID"],
        "aws_secret_access_key": os.environ["AWS_SECRET_ACCESS_KEY"],
        "aws_allow_http": "true",
        "aws_virtual_hosted_style_request": "false",
    }
