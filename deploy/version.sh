#!/bin/sh
# Copies cmd/hexrd/VERSION into the chart and the Python package, which are also used straight from a clone.
set -eu
cd "$(dirname "$0")/.."
for file in deploy/helm/hexrd/Chart.yaml sdk/python/src/hexr/__init__.py; do
	sed -E "s/^(version:|appVersion:|__version__ =) \"[^\"]*\"/\1 \"$(cat cmd/hexrd/VERSION)\"/" "$file" >"$file.new"
	mv "$file.new" "$file"
done
