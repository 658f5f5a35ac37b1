#!/usr/bin/env bash
# Apache Kafka for tests and benchmarks: one node on 127.0.0.1. It needs Java 25 and Maven.
#
#   broker.sh                        downloads it from Maven Central to .broker
#   broker.sh DIR PORT OTHER_PORT    runs it with its data in DIR, which may be that of an earlier run
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
if [ $# = 0 ]; then
	exec mvn --quiet --batch-mode --file "$here/testdata/pom.xml" dependency:copy-dependencies \
		-DoutputDirectory="$here/.broker"
fi
dir=$1 port=$2 controller=$3
mkdir -p "$dir"
cat >"$dir/server.properties" <<-END
	process.roles=broker,controller
	node.id=1
	controller.quorum.voters=1@127.0.0.1:$controller
	controller.listener.names=CONTROLLER
	listeners=PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$controller
	advertised.listeners=PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$controller
	log.dirs=$dir/data
	auto.create.topics.enable=false
	offsets.topic.num.partitions=1
	offsets.topic.replication.factor=1
	transaction.state.log.num.partitions=1
	transaction.state.log.replication.factor=1
	transaction.state.log.min.isr=1
	group.initial.rebalance.delay.ms=0
	group.min.session.timeout.ms=1000
	broker.session.timeout.ms=3000
	broker.heartbeat.interval.ms=500
	log.cleaner.dedupe.buffer.size=8388608
END
# Benchmarks set BROKER_JAVA to other options, such as -Xmx1g. These start quickly.
read -ra options <<<"${BROKER_JAVA:--Xmx512m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC}"
java=(java "${options[@]}" -Djava.net.preferIPv4Stack=true -cp "$here/.broker/*")
[ -d "$dir/data" ] ||
	"${java[@]}" kafka.tools.StorageTool format --cluster-id ZGVsdGFza2lwLWthZmthMQ --config "$dir/server.properties"
exec "${java[@]}" kafka.Kafka "$dir/server.properties"
