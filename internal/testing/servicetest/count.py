"""Prints how many events a table has, and how many different ones, by delta-rs and by DuckDB."""
import json
import sys

import duckdb
from deltalake import DeltaTable

table = DeltaTable(sys.argv[1])
ids = table.to_pyarrow_table(columns=["id"]).column("id")
# DuckDB's own reader of Delta tables has to be downloaded, so it gets the list of files.
db = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})
found = db.execute("SELECT count(*), count(DISTINCT id) FROM read_parquet(?)", [table.file_uris()]).fetchone()
print(json.dumps({"delta-rs": [len(ids), len(ids.unique())], "DuckDB": found}))
