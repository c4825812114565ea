package store

import (
	"crypto/rand"
	"fmt"
	"testing"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// BenchmarkDisk is what a get leaves on a node's disk, by part: gets by 8 agents of 20 secrets, so many in an entry. Only
// large numbers of them say something: use -benchtime 200000x.
func BenchmarkDisk(b *testing.B) {
	const agents, secrets = 8, 20
	for _, batch := range []int{1, 10, 100} {
		b.Run(fmt.Sprint(batch), func(b *testing.B) {
			c := newCluster(b)
			agent := func(i int) string { return fmt.Sprintf("spiffe://%s/agent/acme-corp/agent-%d/", td, i%agents) }
			path := func(i int) string { return fmt.Sprintf("services/payments-%d/api-key", i%secrets) }
			for i := range agents * secrets {
				c.One(agent(i/secrets)+"main", put(path(i), agent(i/secrets)+"*", "v"), ok)
			}
			random := func(i int) *fsmpb.Access {
				a := c.Access(agent(i/secrets)+"main", get(path(i), "", 0))
				a.Salt, a.RequestId, a.Peer = make([]byte, 16), make([]byte, 16), fmt.Sprintf("10.0.3.%d:%d", i/secrets%agents, 40_000+i/secrets%agents)
				_, _ = rand.Read(a.Salt)
				_, _ = rand.Read(a.RequestId)
				return a
			}
			for i := 0; b.Loop(); i++ {
				if i%batch > 0 {
					continue
				}
				accesses := make([]*fsmpb.Access, batch)
				for j := range accesses {
					accesses[j] = random(i + j)
				}
				c.Do(accesses...)
			}
			if err := c.store.flush(); err != nil {
				b.Fatal(err)
			}
			if err := c.store.db.Compact(b.Context(), []byte{0}, []byte{0xff}, false); err != nil {
				b.Fatal(err)
			}
			rows := float64(c.State().Size)
			for name, table := range map[string]fsm.Table{"rows": tableRows, "index": tableRun, "tree": tableTile} {
				used, err := c.store.db.EstimateDiskUsage([]byte{byte(table)}, []byte{byte(table) + 1})
				if err != nil {
					b.Fatal(err)
				}
				b.ReportMetric(float64(used)/rows, "B/get("+name+")")
			}
		})
	}
}
