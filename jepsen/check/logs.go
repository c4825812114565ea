package check

import (
	"bufio"
	"maps"
	"os"
	"regexp"
	"slices"
)

// alarming is what no node may ever log, whatever its disk, network or clock do.
var alarming = regexp.MustCompile(`panic|goroutine \d+ \[|fatal error|state has diverged|has a damaged file|had bad blocks|DATA RACE`)

var running = regexp.MustCompile(`^goroutine \d+ \[running\]:$`)

// crashStop matches the panic with which a node ends when Pebble can't write its manifest. Pebble does not allow that
// callback to return. A stack trace follows.
var crashStop = regexp.MustCompile(`^panic: hexrd: the store's database reported a failure; check the disk$`)

// Logs looks for alarming lines in the nodes' logs. With diskFaults it allows the crashStop panic.
func Logs(files map[string]string, diskFaults bool) Result {
	r := Result{Name: "logs"}
	for _, node := range slices.Sorted(maps.Keys(files)) {
		f, err := os.Open(files[node])
		if err != nil {
			r.problem("%s: %v", node, err)
			continue
		}
		lines := bufio.NewScanner(f)
		lines.Buffer(nil, 1<<20)
		expected := false // the next stack trace belongs to crashStop
		for lines.Scan() {
			r.Checked++
			switch line := lines.Bytes(); {
			case diskFaults && crashStop.Match(line):
				expected = true
				continue
			case expected && running.Match(line):
				expected = false
				continue
			}
			if alarming.Match(lines.Bytes()) {
				r.problem("%s: %s", node, lines.Text())
			}
		}
		if err := lines.Err(); err != nil {
			r.problem("%s: %v", node, err)
		}
		_ = f.Close()
	}
	return r
}
