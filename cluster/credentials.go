package cluster

import (
	"context"
	"errors"
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
)

// Credentials are for gRPC servers on this package's listeners. The TLS handshake is done before
// gRPC gets a connection, so they only pass on who the peer is, and guard callers' connections.
func Credentials() credentials.TransportCredentials { return accepted{} }

type accepted struct{}

// AuthInfo tells gRPC handlers who calls.
type AuthInfo struct {
	credentials.CommonAuthInfo
	conn *Conn
}

// AuthType names what was authenticated with.
func (AuthInfo) AuthType() string { return "hexr-tls" }

func (accepted) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	c, ok := raw.(*Conn)
	if !ok {
		return nil, nil, errors.New("cluster: the connection did not come from this listener")
	}
	if c.caller() {
		raw = newFrameGuard(c)
	}
	return raw, AuthInfo{credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity}, c}, nil
}

func (accepted) ClientHandshake(context.Context, string, net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return nil, nil, errors.New("cluster: these credentials are only for servers")
}

func (accepted) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}

func (a accepted) Clone() credentials.TransportCredentials { return a }

func (accepted) OverrideServerName(string) error { return nil }

// ConnFromContext is the connection of a gRPC call.
func ConnFromContext(ctx context.Context) (*Conn, bool) {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return nil, false
	}
	info, ok := p.AuthInfo.(AuthInfo)
	return info.conn, ok && info.conn != nil
}
