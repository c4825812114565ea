# Prints a pattern for `go test -run`, with the tests that -short skips or shortens.
/^(func|var) / { name = $2; sub(/\(.*/, "", name) }
/testing\.Short\(|testcluster\.Long\(/ {
	if (name !~ /^(Test|Fuzz)/) {
		print FILENAME ":" FNR ": move this call into the test's own function, where make test-long finds it" > "/dev/stderr"
		exit 1
	}
	names = names "|" name
}
END { print "^(" substr(names, 2) ")$" }
