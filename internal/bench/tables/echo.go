package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/spf13/cobra"
	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffetls/tlsconfig"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/internal/bench/subprocess"
)

// The echo is a gRPC call over mutual TLS that returns a fixed value. It shows the most that this machine can do with
// that protocol.

const echoMethod = "/hexr.bench.Echo/Get"

// loaded is an SVID from files.
type loaded struct {
	svid   *x509svid.SVID
	bundle *x509bundle.Bundle
}

func load(c client.Config) (loaded, error) {
	svid, err := x509svid.Load(c.CertFile, c.KeyFile)
	if err != nil {
		return loaded{}, errors.New("load SVID: not a pair of certificate and key")
	}
	b, err := x509bundle.Load(svid.ID.TrustDomain(), c.BundleFile)
	if err != nil {
		return loaded{}, errors.New("load the bundle: not PEM certificates")
	}
	return loaded{svid, b}, nil
}

func (l loaded) server() *tls.Config {
	cfg := tlsconfig.MTLSServerConfig(l.svid, l.bundle, tlsconfig.AuthorizeMemberOf(l.svid.ID.TrustDomain()))
	cfg.MinVersion = tls.VersionTLS13
	return cfg
}

func (l loaded) client() *tls.Config {
	cfg := tlsconfig.MTLSClientConfig(l.svid, l.bundle, tlsconfig.AuthorizeMemberOf(l.svid.ID.TrustDomain()))
	cfg.MinVersion = tls.VersionTLS13
	return cfg
}

// echoServer answers every call with a value.
type echoServer struct {
	grpc *grpc.Server
	addr string
	done chan error
}

// serveEcho listens on loopback with an SVID.
func serveEcho(ctx context.Context, id client.Config) (*echoServer, error) {
	l, err := load(id)
	if err != nil {
		return nil, err
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	answer := &wrapperspb.BytesValue{Value: bench.Value(valueSize)}
	s := &echoServer{
		grpc: grpc.NewServer(grpc.Creds(credentials.NewTLS(l.server()))), addr: listener.Addr().String(), done: make(chan error, 1),
	}
	s.grpc.RegisterService(&grpc.ServiceDesc{
		ServiceName: "hexr.bench.Echo", HandlerType: (*any)(nil),
		Methods: []grpc.MethodDesc{{
			MethodName: "Get",
			Handler: func(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
				var req wrapperspb.StringValue
				return answer, decode(&req)
			},
		}},
	}, s)
	go func() { s.done <- s.grpc.Serve(listener) }()
	return s, nil
}

func (s *echoServer) close() error {
	s.grpc.Stop()
	return <-s.done
}

// newEchoCommand is the child process that runs one echo server for the standard table.
func newEchoCommand() *cobra.Command {
	var id client.Config
	cmd := &cobra.Command{
		Use: "serve-echo", Hidden: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := serveEcho(cmd.Context(), id)
			if err != nil {
				return err
			}
			return errors.Join(subprocess.Obey(cmd.Context(), os.Stdin, os.Stdout, s.addr, nil), s.close())
		},
	}
	addIdentity(cmd, &id)
	return cmd
}

func addIdentity(cmd *cobra.Command, id *client.Config) {
	cmd.Flags().StringVar(&id.CertFile, "cert", "", "")
	cmd.Flags().StringVar(&id.KeyFile, "key", "", "")
	cmd.Flags().StringVar(&id.BundleFile, "bundle", "", "")
}

// connection of an identity to a server.
type connection struct {
	identity int
	addr     string
}

// echo loads echo servers over as many connections as a load on the cluster uses.
func echo(ctx context.Context, c bench.Config, addrs []string) (bench.Rate, error) {
	conns, made := make([]*grpc.ClientConn, c.Workers), map[connection]*grpc.ClientConn{}
	defer func() {
		for _, conn := range made {
			_ = conn.Close()
		}
	}()
	for w := range conns {
		p := connection{w % len(c.Identities), addrs[w%len(addrs)]}
		if made[p] == nil {
			l, err := load(c.Identities[p.identity])
			if err != nil {
				return bench.Rate{}, err
			}
			conn, err := grpc.NewClient("passthrough:///"+p.addr, grpc.WithTransportCredentials(credentials.NewTLS(l.client())), grpc.WithDisableServiceConfig())
			if err != nil {
				return bench.Rate{}, err
			}
			made[p] = conn
		}
		conns[w] = made[p]
	}
	load := bench.Load{Workers: c.Workers, Duration: c.Duration, WarmUp: c.WarmUp, Progress: c.Progress}
	return load.Drive(ctx, func(ctx context.Context, w int) error {
		return conns[w].Invoke(ctx, echoMethod, wrapperspb.String(bench.Path(w)), &wrapperspb.BytesValue{})
	})
}
