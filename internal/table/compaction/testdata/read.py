"""Compares the rows of tables before and after a compaction, as delta-rs, DuckDB and PyArrow read them.

Standard input: JSON with "tables", a list of {"folder", "version": the one before the compaction}.
"""
import json
import sys

import deltalake
import duckdb
import pyarrow.parquet


def rows(batches):
    return sorted(str(sorted(row.items())) for row in batches)


work = json.load(sys.stdin)
failures = 0
for t in work["tables"]:
    before, after = deltalake.DeltaTable(t["folder"], version=t["version"]), deltalake.DeltaTable(t["folder"])

    def read(table):
        query = deltalake.QueryBuilder().register("t", table)
        return rows(pyarrow.table(query.execute("SELECT * FROM t")).to_pylist())

    want, got = read(before), read(after)
    if got != want:
        failures += 1
        print("%s: delta-rs reads %d rows, before it were %d" % (t["folder"], len(got), len(want)))
    counted = 0
    for name in after.file_uris():
        n = pyarrow.parquet.read_table(name, partitioning=None).num_rows
        db = duckdb.connect(config={"autoinstall_known_extensions": False})
        found = db.sql("SELECT * FROM read_parquet('%s', hive_partitioning=false)" % name.replace("'", "''")).fetchall()
        if len(found) != n:
            failures += 1
            print("%s: DuckDB reads %d rows, and PyArrow %d" % (name, len(found), n))
        counted += n
    if counted != len(want):
        failures += 1
        print("%s: the files have %d rows, want %d" % (t["folder"], counted, len(want)))
print("%d tables" % len(work["tables"]))
sys.exit(failures > 0)
