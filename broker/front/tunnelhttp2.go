package front

import (
	"crypto/tls"
	"slices"
)

// withHTTP2 offers HTTP/2 to a client that offers no HTTP/1.1, as gRPC's do. All others get HTTP/1.1, which also carries WebSockets.
func withHTTP2(config *tls.Config) *tls.Config {
	h2 := config.Clone()
	h2.NextProtos = []string{"h2"}
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if slices.Contains(hello.SupportedProtos, "h2") && !slices.Contains(hello.SupportedProtos, "http/1.1") {
			return h2, nil
		}
		return nil, nil
	}
	return config
}
