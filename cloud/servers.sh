#!/usr/bin/env bash
# Installs the test servers that are not written in Go: moto (S3 and DynamoDB) and Azurite, and, if there is micromamba, MinIO and
# SeaweedFS. With the argument hadoop, it also installs Hadoop, which needs Java and Maven and takes 100 MB.
set -euo pipefail
cd "$(dirname "$0")"
[ -x .servers/venv/bin/python ] || python3 -m venv .servers/venv
.servers/venv/bin/pip install --quiet 'moto[server,s3,dynamodb]==5.2.7'
npm install --silent --no-fund --no-audit --prefix .servers azurite@3.38.0
if command -v micromamba >/dev/null; then
	[ -x .servers/conda/bin/weed ] || micromamba create --yes --quiet --prefix .servers/conda --channel conda-forge minio-server seaweedfs
else
	echo "no micromamba: without MinIO and SeaweedFS"
fi
if [ "${1-}" = hadoop ]; then
	mvn --quiet --batch-mode --file testdata/hadoop dependency:copy-dependencies -DoutputDirectory="$PWD/.servers/hadoop" -DincludeScope=runtime
fi
