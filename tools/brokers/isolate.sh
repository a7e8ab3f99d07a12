#!/bin/sh
# Runs a command in a new network namespace that has only loopback. RocketMQ needs that, because
# some of its ports listen on every address.
set -eu

PATH=$PATH:/usr/sbin:/sbin
if ! unshare --map-root-user --net ip link set lo up; then
	echo "brokers: cannot create a network namespace: install unshare (util-linux) and ip (iproute2)," >&2
	echo "and allow user namespaces or run as root" >&2
	exit 1
fi
exec unshare --map-root-user --net sh -c 'ip link set lo up && exec "$@"' sh "$@"
