#!/usr/bin/env bash
# Installs what the tests with Spark need: Spark, Delta Lake and the log store. It needs Java 25 and Maven.
# The test of the lock table also needs an argument: a checkout of github.com/delta-io/delta at v4.5.0.
set -euo pipefail
delta=${1:+$(realpath "$1")}
cd "$(dirname "$0")"
[ -x .venv/bin/python ] || python3 -m venv .venv
.venv/bin/pip install --quiet pyspark==4.3.0
mvn --quiet --batch-mode dependency:copy-dependencies -DoutputDirectory=.jars -DincludeScope=runtime
mvn --quiet --batch-mode --file logstore package
cp logstore/target/delta-s3-logstore.jar .jars
[ -n "$delta" ] || exit 0

# S3DynamoDBLogStore always calls Amazon. This build requires the setting ddb.endpoint instead, and is otherwise the same.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -R "$delta/storage-s3-dynamodb/src/main/java/io/delta/storage" "$work/source"
sed -i.old 's|client\.setRegion(.*|client.setEndpoint(getParam(initHadoopConf(), "ddb.endpoint", null)); client.setSignerRegionOverride(regionName);|' \
	"$work/source/S3DynamoDBLogStore.java"
grep -q 'client.setEndpoint' "$work/source/S3DynamoDBLogStore.java"
javac -proc:none -d "$work/classes" -cp ".jars/*:$(echo .venv/lib/*/site-packages/pyspark/jars)/*" "$work"/source/*.java "$work"/source/utils/*.java
jar --create --file .jars/lock-table-with-endpoint.jar -C "$work/classes" .
