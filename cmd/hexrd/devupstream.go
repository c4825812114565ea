package main

import (
	"crypto/x509"
	"os"

	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/internal/egress"
)

// devUpstream returns how a dev cluster that this shell starts reaches services: its broker reads its flags from HEXRD_* variables.
func devUpstream() (broker.Upstream, error) {
	proxy, _ := egress.ReadShell().Proxy() // the front warns of an unusable one
	cmd := newBrokerCommand()
	if err := fillFlags(cmd.Flags(), append(os.Environ(), proxy.BrokerEnv()...)); err != nil {
		return broker.Upstream{}, err
	}
	return upstreamOf(cmd)
}

func devUpstreamCAs() (*x509.CertPool, error) {
	upstream, err := devUpstream()
	return upstream.CAs, err
}
