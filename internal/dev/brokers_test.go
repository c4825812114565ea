package dev

import (
	"strconv"
	"testing"

	"github.com/hexrdev/hexrd/internal/egress"
)

func TestEachProxyGetsABrokerUpToALimit(t *testing.T) {
	c, names := &Cluster{brokers: map[brokerRequest]*broker{}}, map[string]bool{}
	for i := range maxBrokers + 1 {
		r := brokerRequest{Tenant: "acme", Proxy: egress.Proxy{URL: "proxy:" + strconv.Itoa(i)}}
		name, err := c.nameBroker(r)
		if names[name] || (err != nil) != (i == maxBrokers) {
			t.Fatalf("broker %d is %q: %v", i, name, err)
		}
		names[name], c.brokers[r] = true, &broker{}
	}
	if name, err := c.nameBroker(brokerRequest{Tenant: "acme"}); names[name] || err != nil {
		t.Errorf("the broker without a proxy is %q: %v", name, err)
	}
}
