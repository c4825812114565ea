package wire

import (
	"net/http"
	"strings"
)

// A front posts a program's startup packet to PostgresURI, with the placeholder and the agent's token in headers as usual.
// The broker switches protocols, or refuses with a PostgreSQL error message as the body.
const (
	PostgresURI      = "/~postgres" // no host has this name
	PostgresProtocol = "postgresql"
	PostgresRefusal  = "application/x-postgresql"
	CancelKeyHeader  = "Hexr-Cancel-Key"
)

// IsGRPC reports whether these are the headers of a gRPC call or of its response. gRPC-Web is ordinary HTTP.
func IsGRPC(h http.Header) bool {
	subtype, found := strings.CutPrefix(h.Get("Content-Type"), "application/grpc")
	return found && !strings.HasPrefix(subtype, "-web")
}

const SubprotocolHeader = "Sec-Websocket-Protocol"

func SubprotocolsOf(r *http.Request) []string {
	list := strings.Join(r.Header.Values(SubprotocolHeader), ",")
	return strings.Fields(strings.ReplaceAll(list, ",", " "))
}
