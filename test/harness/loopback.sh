#!/bin/sh
# Brings up loopback in a new network namespace, and runs a command there.
ip link set lo up && exec "$@"
