"""Prints the rows of tables as JSON, one line for each table, as delta-rs or Spark reads them."""

import json
import pathlib
import sys


def main() -> None:
    jars, *queries = sys.argv[1:]  # jars is empty for delta-rs; then pairs of a table and a select list
    pairs = list(zip(queries[::2], queries[1::2]))
    if jars:
        sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "spark"))
        from writer import session

        quick = ["spark.driver.extraJavaOptions=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"]
        spark = session(jars, [*quick, "spark.sql.codegen.wholeStage=false", "spark.sql.files.openCostInBytes=0"])
        spark.sparkContext.setLogLevel("OFF")
        for table, text in pairs:
            print(json.dumps([row[0] for row in spark.sql(f"SELECT {text} FROM delta.`{table}`").collect()]))
        return

    import pyarrow
    from deltalake import DeltaTable, QueryBuilder

    for table, text in pairs:
        rows = QueryBuilder().register("t", DeltaTable(table)).execute(f"SELECT {text} FROM t").read_all()
        print(json.dumps(pyarrow.table(rows).column(0).to_pylist()))


main()
