package api_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// BenchmarkObjects compares the CPU time and the allocations of Vault's routes and the native ones, for objects of 1 MB.
// The native side stores the same JSON as plain text, and patches it with a get and a put.
func BenchmarkObjects(b *testing.B) {
	const size = 1_000_000
	array := func(element string) string {
		return `{"a":[` + strings.Repeat(element+",", size/(len(element)+1)) + `0]}`
	}
	var keys strings.Builder
	for i := 0; keys.Len() < size; i++ {
		fmt.Fprintf(&keys, `"%d":0,`, i*7919%1_000_003)
	}
	c := testcluster.Start(b, 1)
	changeSetting(b, c, "vault_api", "true")
	changeSetting(b, c, "value_max_bytes", "1048576")
	changeSetting(b, c, "rate_per_second", "1000000")
	changeSetting(b, c, "rate_burst", "1000000")
	caller := vaultCallerOf(b, c, bot)
	for _, shape := range []struct{ name, json string }{
		{"nested", array(strings.Repeat(`{"":`, 80) + "0" + strings.Repeat("}", 80))},
		{"unsorted", array(strings.Repeat(`{"b":0,"a":`, 80) + "0" + strings.Repeat("}", 80))},
		{"arrays", array(strings.Repeat("[", 80) + strings.Repeat("]", 80))},
		{"wide", "{" + keys.String() + `"":0}`},
		{"text", `{"value":"` + strings.Repeat("v", size) + `"}`},
	} {
		put := fmt.Sprintf(`PUT secrets/native {"value":%q}`, shape.json)
		write := `PUT secret/data/vault {"data":` + shape.json + "}"
		caller.want(put, 200, "")
		caller.want(write, 200, "")
		b.Run(shape.name+"/write/native", caller.cost(put))
		b.Run(shape.name+"/write/vault", caller.cost(write))
		b.Run(shape.name+"/read/native", caller.cost("GET secrets/native"))
		b.Run(shape.name+"/read/vault", caller.cost("GET secret/data/vault"))
		b.Run(shape.name+"/patch/native", caller.cost("GET secrets/native", put))
		b.Run(shape.name+"/patch/vault", caller.cost(`PATCH secret/data/vault {"data":{"z":1}}`))
	}
}

// cost measures the whole process. It discards the answers, so that the client's share is small.
func (v vaultCaller) cost(requests ...string) func(*testing.B) {
	return func(b *testing.B) {
		b.ReportAllocs()
		before := cpuMilliseconds(b)
		for b.Loop() {
			for _, request := range requests {
				if status, err := v.sendTo(io.Discard, request); status != http.StatusOK {
					b.Fatal(status, err)
				}
			}
		}
		b.ReportMetric((cpuMilliseconds(b)-before)/float64(b.N), "cpu-ms/op")
	}
}

func cpuMilliseconds(b *testing.B) float64 {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return float64(used.Utime.Nano()+used.Stime.Nano()) / 1e6
}
