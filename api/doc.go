// Package api is what callers of a node see. It serves the same methods over gRPC, HTTP/JSON and
// sessions. Every call takes one path, dispatcher.invoke, which finds out who calls and whether they
// may call that method. The services then put an access through the log, and answer with its result.
//
//	grpc.go, http.go, session.go     the three transports; each applies the caller's limits first
//	invoke.go, methods.go            the one path, and the table of all methods
//	vault_*.go, audit*.go, cluster*.go  the services
//	outcomes.go                      the words for what the log has refused
//	limits.go, ratelimit             what one caller may cost a node
package api
