#!/usr/bin/env bash
# Installs the contestants that are not written in Go: a Python environment, the loop in C, simdjson, the kernel in
# Rust, Spark.
set -euo pipefail
cd "$(dirname "$0")"
[ -x .venv/bin/python ] || python3 -m venv .venv
.venv/bin/pip install --quiet --requirement requirements.txt
if command -v cc >/dev/null; then cc -O3 -march=native -o limit/range limit/range.c -lpthread; else echo "no C compiler: without the loop in C"; fi
if command -v cargo >/dev/null; then (cd kernel && cargo build --release); else echo "no cargo: without the Rust kernel"; fi
if command -v java >/dev/null && command -v mvn >/dev/null; then
	.venv/bin/pip install --quiet pyspark==4.1.0
	mvn --quiet --batch-mode --file spark dependency:copy-dependencies -DoutputDirectory=jars -DincludeScope=runtime
	mvn --quiet --batch-mode --file ../../spark/logstore package
	cp ../../spark/logstore/target/delta-s3-logstore.jar spark/jars
	../../kafka/broker.sh
else
	echo "no Java or no Maven: without Spark and Kafka"
fi
if command -v micromamba >/dev/null; then
	micromamba create --yes --quiet --prefix "$PWD/.minio" --channel conda-forge minio-server
else
	echo "no micromamba: without MinIO, which ./far needs"
fi
if command -v micromamba >/dev/null && command -v c++ >/dev/null; then
	micromamba create --yes --quiet --prefix "$PWD/.simdjson" --channel conda-forge simdjson
	c++ -std=c++17 -O3 -DNDEBUG -march=native -o simdjson/bounds simdjson/bounds.cpp \
		-I.simdjson/include -L.simdjson/lib -lsimdjson -Wl,-rpath,"$PWD/.simdjson/lib"
else
	echo "no micromamba or no C++ compiler: without simdjson"
fi
go build -C ../../cloud -o ../bench/peers/far/deltaskip ./cmd/deltaskip
go build -C ../.. -o bench/peers/far/deltaskip-local ./cmd/deltaskip
go build -C ../../kafka -o ../bench/peers/kafka/deltaskip-kafka ./cmd/deltaskip-kafka
