"""Prints how many events a table of examples/service has, and how many different ones, by Spark."""

import argparse
import json

from writer import session

# Spark runs for seconds, so optimizing compilers would cost more than they save.
QUICK = [
    "spark.driver.extraJavaOptions=-XX:TieredStopAtLevel=1 -XX:ReservedCodeCacheSize=256m -XX:+UseSerialGC",
    "spark.sql.codegen.wholeStage=false",
    "spark.sql.files.openCostInBytes=0",  # one task for all small files
]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("jars", help="a folder of jars")
    parser.add_argument("table")
    parser.add_argument("settings", nargs="*", help="settings of Spark: NAME=VALUE")
    parser.add_argument("--version", action="append", help="print the ids of this version instead; may be repeated")
    args = parser.parse_args()
    spark = session(args.jars, QUICK + args.settings)
    spark.sparkContext.setLogLevel("OFF")

    def ids(**options):
        return sorted(row.id for row in spark.read.load(args.table, "delta", **options).select("id").collect())

    if args.version:
        print(json.dumps({version: ids(versionAsOf=version) for version in args.version}))
    else:
        found = ids()
        print(json.dumps({"Spark": [len(found), len(set(found))]}))


main()
