package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/test/bench/internal/subprocess"
)

// The echo is a gRPC call over mutual TLS that returns a fixed value. It shows the most that this machine can do with
// that protocol.

const echoMethod = "/hexr.bench.Echo/Get"

// echoServer answers every call with a value.
type echoServer struct {
	grpc *grpc.Server
	addr string
	done chan error
}

// serveEcho listens on loopback with an SVID.
func serveEcho(ctx context.Context, id client.Config) (*echoServer, error) {
	mtls, err := bench.LoadTLS(id)
	if err != nil {
		return nil, err
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	answer := &wrapperspb.BytesValue{Value: bench.Value(valueSize)}
	s := &echoServer{
		grpc: grpc.NewServer(grpc.Creds(credentials.NewTLS(mtls.Server))), addr: listener.Addr().String(), done: make(chan error, 1),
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

// echo loads echo servers over as many connections as a load on the cluster uses.
func echo(ctx context.Context, c bench.Config, addrs []string) (bench.Rate, error) {
	conns, err := bench.Connect(c.Workers, len(c.Identities), addrs, func(identity int, addr string) (*grpc.ClientConn, error) {
		mtls, err := bench.LoadTLS(c.Identities[identity])
		if err != nil {
			return nil, err
		}
		return grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(credentials.NewTLS(mtls.Client)), grpc.WithDisableServiceConfig())
	})
	if err != nil {
		return bench.Rate{}, err
	}
	defer func() { _ = conns.Close() }()
	load := bench.Load{Workers: c.Workers, Duration: c.Duration, WarmUp: c.WarmUp, Progress: c.Progress}
	return load.Drive(ctx, func(ctx context.Context, w int) error {
		return conns.OfWorker[w].Invoke(ctx, echoMethod, wrapperspb.String(bench.Path(w)), &wrapperspb.BytesValue{})
	})
}
