#!/usr/bin/env bash
# Installs the contestants that are not written in Go, within this checkout.
#
#   ./setup.sh           installs each part for which this machine has the tools
#   ./setup.sh PART...   installs these parts, and fails at once if a tool is missing
set -euo pipefail
cd "$(dirname "$0")"

all_parts=(python spark minio kernel kafka commands)
declare -A tools_of=(
	[python]="python3"
	[spark]="python3 java mvn"
	[minio]="micromamba"
	[kernel]="cargo cc"
	[kafka]="java mvn"
	[commands]="go"
)

pip_install() {
	[ -x .venv/bin/pip ] || python3 -m venv .venv
	.venv/bin/pip install --quiet --disable-pip-version-check "$@"
}

conda_install() {
	micromamba create --yes --quiet --prefix "$PWD/$1" --channel conda-forge "$2"
}

install_python() {
	pip_install --requirement requirements.txt
}

install_spark() {
	pip_install pyspark==4.3.0
	mvn --quiet --batch-mode --file spark dependency:copy-dependencies -DoutputDirectory=jars -DincludeScope=runtime
	mvn --quiet --batch-mode --file ../../spark/logstore package
	cp ../../spark/logstore/target/delta-s3-logstore.jar spark/jars
}

install_minio() {
	[ -x .minio/bin/minio ] || conda_install .minio minio-server=2025.01.20.14.49.07
}

install_kernel() {
	cargo build --release --locked --manifest-path kernel/Cargo.toml --target-dir kernel/target
}

install_kafka() {
	../../kafka/broker.sh
}

install_commands() {
	go build -C ../../cloud -o ../bench/peers/far/deltaskip ./cmd/deltaskip
	go build -C ../.. -o bench/peers/far/deltaskip-local ./cmd/deltaskip
	go build -C ../../kafka -o ../bench/peers/kafka/deltaskip-kafka ./cmd/deltaskip-kafka
}

# has_tools reports whether a part can be installed, and names each tool that is missing.
has_tools() {
	local tool status=0
	if [ -z "${tools_of[$1]-}" ]; then
		echo "there is no part $1: choose from ${all_parts[*]}" >&2
		return 1
	fi
	for tool in ${tools_of[$1]}; do
		if ! command -v "$tool" >/dev/null; then
			echo "the part $1 needs $tool, which is not in the PATH" >&2
			status=1
		fi
	done
	return "$status"
}

parts=()
for part in "${@:-${all_parts[@]}}"; do
	if has_tools "$part"; then
		parts+=("$part")
	fi
done
[ "$#" = 0 ] || [ "$#" = "${#parts[@]}" ] || exit 1
for part in "${parts[@]}"; do
	echo "installing $part" >&2
	"install_$part"
done
