"""The Python contestants. README.md describes their input and output.

Each class is a contestant, and each step has up to three methods. prepare_STEP loads the data that the step may assume
to be in memory. STEP does the work once and returns its answer. reset_STEP undoes that work for the next run. Only STEP
is timed, and the contestant's MODULES are imported before it.
"""

import datetime
import functools
import importlib
import json
import multiprocessing
import os
import pathlib
import random
import sys
import tempfile
import time

DIR, STEPS, THREADS = "", {}, 1
MILLISECOND = datetime.timedelta(milliseconds=1)

# The leaves that the in-memory steps need. Paths are relative to add.stats_parsed.
LEAVES = {
    "min_id": "minValues.id", "max_id": "maxValues.id",
    "min_country": "minValues.country", "max_country": "maxValues.country",
    "min_quantity": "minValues.quantity", "min_price": "minValues.price",
    "min_user": "minValues.user", "max_user": "maxValues.user",
    "min_ts": "minValues.ts", "max_ts": "maxValues.ts",
    "nulls_amount": "nullCount.amount",
}


def checkpoint(form):
    return str(max(pathlib.Path(DIR, form, "_delta_log").glob("*.checkpoint.parquet")))


def leaves():
    """The leaves of the checkpoint as one flat Arrow table in memory."""
    import pyarrow.parquet as pq
    import pyarrow.compute as pc

    paths = [f"add.stats_parsed.{p}" for p in LEAVES.values()] + ["add.partitionValues_parsed.p", "add.path"]
    table = pq.ParquetFile(checkpoint("struct")).read(columns=paths)
    table = table.filter(pc.is_valid(pc.struct_field(table["add"], "path")))
    add = table["add"].combine_chunks()
    columns = {n: pc.struct_field(add, ["stats_parsed", *p.split(".")]) for n, p in LEAVES.items()}
    columns["p"] = pc.struct_field(add, ["partitionValues_parsed", "p"])
    import pyarrow

    return pyarrow.table(columns)


def moment(text):
    return datetime.datetime.fromisoformat(text)


def delete_loser():
    """Deletes the commit of the step check_cold, with its checksums."""
    for name in pathlib.Path(DIR, "winners", "_delta_log").glob(f"*{STEPS['winners'] + 1:020d}*"):
        name.unlink()


class OpenTable:
    """A contestant that keeps a table open, and finds the files of random keys. Unlike deltaskip, it commits nothing."""

    KEYS = 10
    IDS_PER_FILE = 1_000_000

    def open_table(self, form: str) -> None:
        raise NotImplementedError

    def find(self, ids: list[int]) -> int:
        raise NotImplementedError

    def prepare_transaction_deltars(self) -> None:
        self.open_table("deltars")

    def prepare_transaction_spark(self) -> None:
        self.open_table("spark/both")

    def transaction_deltars(self) -> int:
        files = random.sample(range(STEPS["deltars"]), self.KEYS)
        return self.find([file * self.IDS_PER_FILE for file in files])

    transaction_spark = transaction_deltars


class DuckDB(OpenTable):
    MODULES = ("duckdb",)

    def open_table(self, form: str) -> None:
        self.c = self.connect()
        bound = "CAST(json_extract(add.stats, '$.{}Values.id') AS BIGINT)"
        self.c.execute(
            f"CREATE TABLE adds AS SELECT add.path, add.size, add.stats, {bound.format('min')} AS min_id,"
            f" {bound.format('max')} AS max_id FROM '{checkpoint(form)}' WHERE add IS NOT NULL"
        )

    def find(self, ids: list[int]) -> int:
        # Two comparisons instead of BETWEEN take three times as long. The subquery spares reading other adds' texts.
        where = " OR ".join(f"{i} BETWEEN min_id AND max_id" for i in ids)
        query = f"SELECT * FROM adds WHERE rowid IN (SELECT rowid FROM adds WHERE {where})"
        return len(self.c.execute(query).fetchall())

    def connect(self):
        """Starts an empty database, which the measured time leaves out."""
        import duckdb

        c = duckdb.connect(config={"autoinstall_known_extensions": False})
        c.execute(f"PRAGMA threads={THREADS}")
        c.execute("SET TimeZone='UTC'")
        self.start = time.perf_counter()
        return c

    def load(self):
        self.c = self.connect()
        t = leaves()  # noqa: F841, DuckDB finds it by name
        self.c.execute("CREATE TABLE f AS SELECT * FROM t")

    prepare_kernel_range = prepare_kernel_pairs = prepare_kernel_prefix = prepare_kernel_timestamp = prepare_kernel_isnull = load

    def count(self, where):
        return self.c.execute(f"SELECT count(*) FROM f WHERE {where}").fetchone()[0]

    def kernel_range(self):
        lower, upper = STEPS["range"]
        return self.count(f"min_id <= {upper} AND max_id >= {lower}")

    def kernel_pairs(self):
        lower, upper = STEPS["pair"]
        return self.count(
            "p IN (3, 50, 77) AND"
            " ((p = 3 AND min_country <= 'DE' AND max_country >= 'DE' AND min_quantity < 100000)"
            " OR (p = 50 AND min_price < 100)"
            f" OR (p = 77 AND min_id <= {upper} AND max_id >= {lower}))"
        )

    def kernel_prefix(self):
        return self.count("min_user < 'user-001' AND max_user >= 'user-000'")

    def kernel_timestamp(self):
        lower, upper = STEPS["timestamp"]
        return self.count(f"max_ts > TIMESTAMPTZ '{lower}' - INTERVAL 1 MILLISECOND AND min_ts < TIMESTAMPTZ '{upper}'")

    def kernel_isnull(self):
        return self.count("nulls_amount > 0")

    def prepare_leaves(self):
        self.c = self.connect()

    def leaves(self):
        stats = "add.stats_parsed"
        return self.c.execute(
            f"SELECT count({stats}.minValues.id + {stats}.maxValues.id + {stats}.nullCount.id + {stats}.numRecords)"
            f" FROM read_parquet('{checkpoint('struct')}')"
        ).fetchone()[0]

    def cold_struct(self):
        lower, upper = STEPS["range"]
        return self.connect().execute(
            f"SELECT count(add.path) FROM read_parquet('{checkpoint('struct')}')"
            f" WHERE add.stats_parsed.minValues.id <= {upper} AND add.stats_parsed.maxValues.id >= {lower}"
        ).fetchone()[0]

    def cold_json(self) -> int:
        """Half of the files pass the first comparison, so it pays to get both bounds at once."""
        lower, upper = STEPS["range"]
        ids = "json_extract_string(add.stats, ['$.minValues.id', '$.maxValues.id'])"
        return self.connect().execute(
            f"SELECT count(*) FROM '{checkpoint('json')}'"
            f" WHERE {ids}[1]::BIGINT <= {upper} AND {ids}[2]::BIGINT >= {lower}"
        ).fetchone()[0]

    def cold_deltars(self) -> int:
        """Few files pass the first comparison. from_json takes twice as long."""
        lower, upper = STEPS["in_deltars"]
        bound = "(add.stats->>'$.{}Values.id')::BIGINT".format
        return self.connect().execute(
            f"SELECT count(*) FROM '{checkpoint('deltars')}'"
            f" WHERE {bound('min')} <= {upper} AND {bound('max')} >= {lower}"
        ).fetchone()[0]

    def first_struct(self):
        lower, upper = STEPS["first"]
        return len(self.connect().execute(
            f"SELECT add.path FROM read_parquet('{checkpoint('struct')}')"
            f" WHERE add.stats_parsed.minValues.id <= {upper} AND add.stats_parsed.maxValues.id >= {lower} LIMIT 1"
        ).fetchall())

    def json_16(self):
        columns = "{" + ",".join(f'"{c}":"{t}"' for c, t in STEPS["columns"].items()) + "}"
        nulls = "{" + ",".join(f'"{c}":"BIGINT"' for c in STEPS["columns"]) + "}"
        shape = f'{{"numRecords":"BIGINT","minValues":{columns},"maxValues":{columns},"nullCount":{nulls}}}'
        log = f"{DIR}/commit/_delta_log/{1:020d}.json"
        return self.connect().execute(
            f"SELECT count(s.minValues.sequence) FROM (SELECT from_json(add.stats, '{shape}') s"
            f" FROM read_json('{log}', format='newline_delimited', columns={{add: 'STRUCT(path VARCHAR, stats VARCHAR)'}})"
            " WHERE add.path IS NOT NULL)"
        ).fetchone()[0]


class PyArrow:
    MODULES = ("pyarrow.compute", "pyarrow.parquet")

    def load(self):
        import pyarrow

        pyarrow.set_cpu_count(THREADS)
        self.t = leaves()

    prepare_kernel_range = prepare_kernel_pairs = prepare_kernel_prefix = prepare_kernel_timestamp = prepare_kernel_isnull = load

    def test(self, name, function, value, among=None):
        """Compares a column with a scalar of its own type. An int would make PyArrow cast the column to int64."""
        import pyarrow
        import pyarrow.compute as pc

        column = self.t[name] if among is None else self.t[name].filter(among)
        return pc.call_function(function, [column, pyarrow.scalar(value, column.type)])

    def count(self, *masks):
        """Counts the rows that are true in all masks."""
        import pyarrow.compute as pc

        return sum(chunk.true_count for chunk in functools.reduce(pc.and_, masks).chunks)

    def kernel_range(self):
        lower, upper = STEPS["range"]
        return self.count(self.test("min_id", "less_equal", upper), self.test("max_id", "greater_equal", lower))

    def kernel_pairs(self):
        """The partitions are disjoint, so each alternative is counted on the files of its own."""
        lower, upper = STEPS["pair"]
        alternatives = {
            3: [
                ("min_country", "less_equal", "DE"), ("max_country", "greater_equal", "DE"),
                ("min_quantity", "less", 100000),
            ],
            50: [("min_price", "less", 100)],
            77: [("min_id", "less_equal", upper), ("max_id", "greater_equal", lower)],
        }
        files = 0
        for p, comparisons in alternatives.items():
            partition = self.test("p", "equal", p)
            files += self.count(*(self.test(*comparison, among=partition) for comparison in comparisons))
        return files

    def kernel_prefix(self):
        return self.count(self.test("min_user", "less", "user-001"), self.test("max_user", "greater_equal", "user-000"))

    def kernel_timestamp(self):
        lower, upper = map(moment, STEPS["timestamp"])
        return self.count(self.test("max_ts", "greater", lower - MILLISECOND), self.test("min_ts", "less", upper))

    def kernel_isnull(self):
        return self.count(self.test("nulls_amount", "greater", 0))

    def leaves(self):
        """pq.read_table would decode all leaves of add."""
        import pyarrow.parquet as pq

        paths = [f"add.stats_parsed.{p}" for p in ("minValues.id", "maxValues.id", "nullCount.id", "numRecords")]
        file = pq.ParquetFile(checkpoint("struct"), memory_map=True)
        return file.read(columns=paths, use_threads=THREADS > 1).num_rows - 2


class Polars:
    """In memory, operations on a Series are faster than expressions, which are planned first."""

    MODULES = ("polars",)

    def load(self):
        import polars

        self.t = polars.from_arrow(leaves())

    prepare_kernel_range = prepare_kernel_pairs = prepare_kernel_prefix = prepare_kernel_timestamp = prepare_kernel_isnull = load

    def overlap(self, lower, upper):
        return (self.t["min_id"] <= upper) & (self.t["max_id"] >= lower)

    def kernel_range(self):
        return self.overlap(*STEPS["range"]).sum()

    def kernel_pairs(self):
        """The partitions are disjoint, so strings are compared only in the one that needs them."""
        t = self.t
        partition = t["p"] == 3
        low, high, quantity = (t[name].filter(partition) for name in ("min_country", "max_country", "min_quantity"))
        first = (low <= "DE") & (high >= "DE") & (quantity < 100000)
        second = (t["p"] == 50) & (t["min_price"] < 100)
        third = (t["p"] == 77) & self.overlap(*STEPS["pair"])
        return first.sum() + second.sum() + third.sum()

    def kernel_prefix(self):
        return ((self.t["min_user"] < "user-001") & (self.t["max_user"] >= "user-000")).sum()

    def kernel_timestamp(self):
        lower, upper = map(moment, STEPS["timestamp"])
        return ((self.t["max_ts"] > lower - MILLISECOND) & (self.t["min_ts"] < upper)).sum()

    def kernel_isnull(self):
        return (self.t["nulls_amount"] > 0).sum()

    def cold_struct(self):
        import polars

        lower, upper = STEPS["range"]
        stats = polars.col("add").struct.field("stats_parsed")
        return (
            polars.scan_parquet(checkpoint("struct"))
            .select(polars.col("add").struct.field("path"),
                    stats.struct.field("minValues").struct.field("id").alias("lower"),
                    stats.struct.field("maxValues").struct.field("id").alias("upper"))
            .filter((polars.col("lower") <= upper) & (polars.col("upper") >= lower))
            .select(polars.len()).collect().item()
        )

    def cold_deltars(self) -> int:
        import polars

        lower, upper = STEPS["in_deltars"]
        bound = polars.Struct({"id": polars.Int64})
        shape = polars.Struct({"minValues": bound, "maxValues": bound})
        stats = polars.col("stats").struct
        return (
            polars.scan_parquet(checkpoint("deltars"))
            .select(polars.col("add").struct["stats"].str.json_decode(shape))
            .filter(stats["minValues"].struct["id"] <= upper, stats["maxValues"].struct["id"] >= lower)
            .select(polars.len()).collect().item()
        )


class LogReader:
    """A contestant that reads a table's log. files(form, bounds) counts the files that may contain an id within bounds."""

    def cold_struct(self):
        return self.files("struct", STEPS["range"])

    def cold_json(self):
        return self.files("json", STEPS["range"])

    def commit(self):
        return self.files("commit", STEPS["in_commit"])


class DeltaRS(LogReader, OpenTable):
    MODULES = ("deltalake", "pyarrow.compute")

    def open_table(self, form: str) -> None:
        from deltalake import DeltaTable

        self.t = DeltaTable(f"{DIR}/{form}")

    def find(self, ids: list[int]) -> int:
        where = " OR ".join(f"id = {i}" for i in ids)
        return len(self.t.file_uris(file_pruning_predicate=where))

    def files(self, form, bounds):
        """This is faster than file_pruning_predicate."""
        import pyarrow.compute as pc
        import pyarrow
        from deltalake import DeltaTable

        lower, upper = bounds
        adds = pyarrow.table(DeltaTable(f"{DIR}/{form}").get_add_actions(flatten=True))
        return pc.sum(pc.and_(pc.less_equal(adds["min.id"], upper), pc.greater_equal(adds["max.id"], lower))).as_py()

    def cold_deltars(self) -> int:
        return self.files("deltars", STEPS["in_deltars"])

    def prepare_check_cold(self):
        from deltalake import DeltaTable

        self.t = DeltaTable(f"{DIR}/winners", version=0)

    def check_cold(self):
        """Commits an append that read version 0. This reads and checks every later commit."""
        from deltalake.transaction import AddAction

        add = AddAction("new.parquet", 1, {}, 0, True, "{}")
        self.t.create_write_transaction([add], "append", self.t.schema(), [], post_commithook_properties=no_upkeep())
        commits = [name for name in os.listdir(f"{DIR}/winners/_delta_log") if name.endswith(".json")]
        return int(max(commits).removesuffix(".json")) - 1

    def reset_check_cold(self):
        delete_loser()
        self.prepare_check_cold()

    def prepare_append_1(self):
        self.table = new_table()

    def append_1(self):
        return append(self.table, STEPS["appends"])

    def prepare_append_8(self):
        self.table = new_table()

    def append_8(self):
        """Appends with eight processes. The measured time begins when all of them are ready."""
        spawn = multiprocessing.get_context("spawn")
        barrier = spawn.Barrier(9)
        workers = [spawn.Process(target=appender, args=(barrier, self.table, STEPS["appends"] // 8)) for _ in range(8)]
        for w in workers:
            w.start()
        barrier.wait()
        self.start = time.perf_counter()
        for w in workers:
            w.join()
        if any(w.exitcode for w in workers):
            raise RuntimeError("a process could not append")
        return STEPS["appends"] // 8 * 8


def no_upkeep():
    """Spares delta-rs the checkpoints and the cleanup of the log, which deltaskip's steps don't have either."""
    from deltalake import PostCommitHookProperties

    return PostCommitHookProperties(create_checkpoint=False, cleanup_expired_logs=False)


def new_table():
    import pyarrow
    from deltalake import write_deltalake

    table = tempfile.mkdtemp(dir=DIR, prefix="append-")
    write_deltalake(table, pyarrow.table({"id": [0]}))
    return table


def append(table, n):
    import pyarrow
    from deltalake import CommitProperties, DeltaTable, write_deltalake

    row = pyarrow.table({"id": [1]})
    opened = DeltaTable(table)  # with a path, each append would read the log again
    patient = CommitProperties(max_commit_retries=1000)
    for _ in range(n):
        write_deltalake(opened, row, mode="append", commit_properties=patient, post_commithook_properties=no_upkeep())
    return n


def appender(barrier, table, n):
    import pyarrow  # noqa: F401
    import deltalake  # noqa: F401

    barrier.wait()
    append(table, n)
    os._exit(0)  # the measured time would include Python's shutdown


class Spark(LogReader):
    """Delta on Spark, in an existing session, with empty table caches."""

    MODULES = ("pyspark.sql",)

    def session(self):
        from pyspark.sql import SparkSession

        # Spark provides the other dependencies of Delta's jars.
        jars = pathlib.Path(__file__).parent / "spark" / "jars"
        self.spark = (
            SparkSession.builder.master(f"local[{THREADS}]")
            .config("spark.jars", ",".join(str(j) for pattern in ("delta-*", "unitycatalog-*", "jts-*") for j in jars.glob(pattern)))
            .config("spark.sql.extensions", "io.delta.sql.DeltaSparkSessionExtension")
            .config("spark.sql.catalog.spark_catalog", "org.apache.spark.sql.delta.catalog.DeltaCatalog")
            .config("spark.sql.shuffle.partitions", THREADS)
            .config("spark.databricks.delta.snapshotPartitions", THREADS)
            .config("spark.driver.host", "127.0.0.1")
            .config("spark.driver.bindAddress", "127.0.0.1")
            .config("spark.driver.memory", "4g")
            .config("spark.ui.enabled", "false")
            .getOrCreate()
        )
        self.spark.sparkContext.setLogLevel("OFF")
        self.delta = self.spark._jvm.org.apache.spark.sql.delta

    prepare_cold_struct = prepare_cold_json = prepare_commit = session

    def files(self, form, bounds):
        lower, upper = bounds
        self.delta.DeltaLog.clearCache()
        rows = self.spark.read.format("delta").load(f"{DIR}/{form}").where(f"id BETWEEN {lower} AND {upper}")
        return len(rows.inputFiles())

    def prepare_check_cold(self):
        self.session()
        self.begin()

    def begin(self):
        """Begins an append that reads version 0."""
        jvm = self.spark._jvm
        none = jvm.scala.Option.empty()
        self.delta.DeltaLog.clearCache()
        log = self.delta.DeltaLog.forTable(self.spark._jsparkSession, f"{DIR}/winners")
        first = log.getSnapshotAt(0, none, none, False)
        self.txn = log.startTransaction(none, jvm.scala.Option.apply(first))

    def check_cold(self):
        """Commits the append. This reads and checks every later commit."""
        jvm = self.spark._jvm
        add = self.delta.actions.Action.fromJson(
            '{"add":{"path":"new.parquet","partitionValues":{},"size":1,"modificationTime":0,"dataChange":true}}'
        )
        actions = jvm.scala.collection.immutable.List.newBuilder().addOne(add).result()
        operation = getattr(getattr(self.delta, "DeltaOperations$ManualUpdate$"), "MODULE$")
        return self.txn.commit(actions, operation) - 1

    def reset_check_cold(self):
        delete_loser()
        self.begin()


class CRoaring:
    MODULES = ("pyroaring",)

    def load(self, name):
        base = pathlib.Path(DIR) / name
        self.blobs = [(base / n).read_bytes() for n in ("a", "b")]

    def prepare_clash_random(self):
        self.load("random")

    def prepare_clash_runs(self):
        self.load("runs")

    def clash(self):
        from pyroaring import BitMap

        a, b = map(BitMap.deserialize, self.blobs)
        return a.intersection_cardinality(b)

    clash_random = clash_runs = clash


def main():
    global DIR, STEPS, THREADS
    name, DIR, THREADS = sys.argv[1], sys.argv[2], int(sys.argv[3])
    STEPS = json.loads(pathlib.Path(DIR, "steps.json").read_text())
    contestant = {"duckdb": DuckDB, "pyarrow": PyArrow, "polars": Polars, "delta-rs": DeltaRS, "croaring": CRoaring, "spark": Spark}[name]()
    for line in sys.stdin:
        verb, step = line.strip().split(" ", 1)
        method = step.replace(" ", "_")
        reply = {}
        try:
            run = getattr(contestant, method, None)
            if run is None:
                reply = {"unsupported": True}
            elif verb == "prepare":
                for module in contestant.MODULES:
                    importlib.import_module(module)
                getattr(contestant, "prepare_" + method, lambda: None)()
            else:
                contestant.start = time.perf_counter()
                answer = run()
                reply = {"seconds": time.perf_counter() - contestant.start, "answer": int(answer)}
                getattr(contestant, "reset_" + method, lambda: None)()
        except Exception as e:  # every line needs an answer, whatever the error
            reply = {"error": f"{type(e).__name__}: {e}"}
        print(json.dumps(reply), flush=True)


if __name__ == "__main__":
    main()
