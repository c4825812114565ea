package cluster

import (
	"crypto/tls"
	"slices"
)

// protocol is what a connection speaks. Clients say it in the first message of the TLS handshake
// (ALPN), so that all protocols share one port.
type protocol int

const (
	protoHTTP protocol = iota
	protoGRPC
	protoRaft
	protoSession
	protoNode
)

const (
	alpnRaft    = "hexr-raft"
	alpnSession = "hexr-session"
	alpnNode    = "hexr-node" // gRPC of another node, which introduces itself first
	alpnH2      = "h2"
	alpnHTTP    = "http/1.1"
)

// choose picks the protocol from those that a client offers. Browsers and HTTP clients offer
// h2 beside http/1.1, gRPC clients offer h2 alone.
func choose(offered []string) protocol {
	switch {
	case slices.Contains(offered, alpnRaft):
		return protoRaft
	case slices.Contains(offered, alpnSession):
		return protoSession
	case slices.Contains(offered, alpnNode):
		return protoNode
	case slices.Contains(offered, alpnH2) && !slices.Contains(offered, alpnHTTP):
		return protoGRPC
	}
	return protoHTTP
}

func negotiated(state tls.ConnectionState) protocol {
	return choose([]string{state.NegotiatedProtocol})
}

// serverConfig is the TLS configuration of the port. A connection of another node without a certificate fails
// in the handshake. The other protocols get in without one, and answer 401 in their own way.
func serverConfig(t TLS, h *handshakes) *tls.Config {
	raft := t.Server([]string{alpnRaft}, true)
	node := t.Server([]string{alpnNode}, true)
	session := t.Server([]string{alpnSession}, false)
	grpc := t.Server([]string{alpnH2}, false)
	http := t.Server([]string{alpnHTTP}, false)
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			proto := choose(hello.SupportedProtos)
			if err := h.wait(hello.Context(), source(hello.Conn), proto); err != nil {
				return nil, err
			}
			switch proto {
			case protoRaft:
				return raft, nil
			case protoSession:
				return session, nil
			case protoNode:
				return node, nil
			case protoGRPC:
				return grpc, nil
			}
			return http, nil
		},
	}
}
