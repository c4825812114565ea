package main

import (
	"crypto/rand"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestStatusWarnsOfManyBlocks(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := testcluster.Start(t, 1)
	for range 900 {
		if err := c.Operator.Block(t.Context(), "agent/"+rand.Text()); err != nil {
			t.Fatal(err)
		}
	}
	l := newLaptop(t, c, "HEXR_CONTEXT=prod")
	l.certificate(c, "op", "/hexr/operator/olga")
	l.want("hexrd context add prod --addr $ADDR --identity op; hexrd status", 0, "WARNING +the cluster has 900 blocks")
	l.want("hexrd unblock $(hexrd block list | tail -n 1); hexrd status >out; ! grep blocks out", 0, "")
}
