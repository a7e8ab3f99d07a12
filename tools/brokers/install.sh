#!/bin/sh
# Installs the servers of `make brokers` into a folder, unless they are there: install.sh FOLDER.
# The names of its subfolders must match those in actors/broker/brokertest/real.go.
set -eu

folder=${1:?usage: install.sh FOLDER}
mkdir -p "$folder"
folder=$(cd "$folder" && pwd)

need() {
	command -v "$1" >/dev/null || { echo "brokers: $1 is not in PATH: install $2" >&2; exit 1; }
}

# jars NAME GROUP VERSION ARTIFACT... copies artifacts and their dependencies to NAME-VERSION/lib.
jars() {
	dir=$folder/$1-$3 group=$2 version=$3
	shift 3
	[ ! -f "$dir/installed" ] || return 0
	need mvn "Maven (Debian: maven)"
	echo "brokers: installing $dir from Maven Central"
	mkdir -p "$dir"
	{
		echo '<project><modelVersion>4.0.0</modelVersion>'
		echo '<groupId>autoglm</groupId><artifactId>server</artifactId><version>1</version><dependencies>'
		for artifact; do
			echo "<dependency><groupId>$group</groupId><artifactId>$artifact</artifactId><version>$version</version></dependency>"
		done
		echo '</dependencies></project>'
	} >"$dir/pom.xml"
	mvn --quiet --batch-mode --file "$dir/pom.xml" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$dir/lib"
	touch "$dir/installed"
}

rabbitmq() {
	dir=$folder/rabbitmq-$1
	[ ! -f "$dir/installed" ] || return 0
	need micromamba "micromamba, which installs RabbitMQ 4 from conda-forge"
	echo "brokers: installing $dir from conda-forge"
	rm -rf "$dir"
	micromamba create --yes --quiet --prefix "$dir" --override-channels --channel conda-forge "rabbitmq-server=$1"
	touch "$dir/installed"
}

need java "Java 17 or later (Debian: default-jre-headless)"
jars kafka org.apache.kafka 4.4.0 kafka_2.13 kafka-tools
jars rocketmq org.apache.rocketmq 5.3.3 rocketmq-namesrv rocketmq-broker
jars rocketmq org.apache.rocketmq 4.9.7 rocketmq-namesrv rocketmq-broker
rabbitmq 4.2.5
