#!/bin/sh
# Prints the GOTOOLCHAIN to build with if the installed Go is too new, and otherwise nothing. go.mod can only set a minimum.
# Pebble's cockroachdb/swiss uses the runtime's internals, so its build tags exclude each Go that it was not tested with.
too_new=28
tested=go$(cat "$(dirname "$0")/go-version")

minor=$(${GO:-go} env GOVERSION | sed -n 's/^[a-z ]*go1\.\([0-9]*\).*/\1/p')
[ "${minor:-0}" -ge $too_new ] || exit 0
case $(${GO:-go} env GOTOOLCHAIN) in
*auto)
	echo "hexrd does not build with Go 1.$minor yet, so this build uses $tested, which go downloads once" >&2
	echo "$tested"
	;;
*)
	echo "hexrd does not build with Go 1.$minor yet: set GOTOOLCHAIN=$tested, and go downloads that version" >&2
	exit 1
	;;
esac
