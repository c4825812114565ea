package api

import (
	"context"
	"encoding/hex"
	"errors"
	"io"
	"slices"

	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	grpcmetadata "google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const (
	maxHeaders = 8 << 10 // bytes of a call's metadata
	// maxStreams of one connection is above a caller's default calls in flight and streams together, so that the limiter
	// refuses it with a message.
	maxStreams = 2112
	// streamWorkers goroutines run one call after the other, since their stacks have grown already.
	// Calls beyond that get new goroutines.
	streamWorkers = 128

	// The flow control windows are fixed. With dynamic windows gRPC sends a ping with every message, which doubles the reads and
	// writes of a call. A stream still grows its window for a message that doesn't fit.
	streamWindow = 64 << 10
	connWindow   = 1 << 20
)

// grpcTransport passes calls over gRPC to the dispatcher.
type grpcTransport struct {
	calls          *dispatcher
	connectionPeer func(context.Context) Peer
}

func (t *grpcTransport) peer(ctx context.Context) Peer {
	p := t.connectionPeer(ctx)
	if names := grpcmetadata.ValueFromIncomingContext(ctx, "user-agent"); len(names) > 0 {
		p.UserAgent = names[0]
	}
	return p
}

func (t *grpcTransport) options() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.InTapHandle(t.beginCall), grpc.StatsHandler(connectionStats{t.calls.limits}),
		grpc.UnaryInterceptor(t.unary), grpc.StreamInterceptor(t.stream),
		grpc.MaxRecvMsgSize(hexrv1.MaxRequestSize), grpc.MaxHeaderListSize(maxHeaders), grpc.MaxConcurrentStreams(maxStreams),
		grpc.NumStreamWorkers(streamWorkers), grpc.ForceServerCodecV2(codec{decodeRequest}),
		grpc.StaticStreamWindowSize(streamWindow), grpc.StaticConnWindowSize(connWindow),
		grpc.RPCDecompressor(noGzip{}), //nolint:staticcheck // the only way to switch gzip off for one server
	}
}

// noGzip refuses compressed requests, since 1 KiB of them can cost a node as much as 1 MiB. gRPC would accept them, because a
// library in this program registers gzip for all servers.
type noGzip struct{}

func (noGzip) Type() string { return "gzip" }

func (noGzip) Do(io.Reader) ([]byte, error) { return nil, errors.New("send the request uncompressed") }

func registerGRPC(r grpc.ServiceRegistrar, s services) {
	hexrv1.RegisterVaultServer(r, s.vault)
	hexrv1.RegisterAuthServer(r, s.auth)
	hexrv1.RegisterAuditServer(r, s.audit)
	hexrv1.RegisterClusterServer(r, s.cluster)
	healthpb.RegisterHealthServer(r, healthService{replica: s.cluster.replica})
}

func (t *grpcTransport) unary(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	message, ok := req.(proto.Message)
	if !ok {
		return nil, grpcError(errInternal, "")
	}
	md := grpcMetadata(ctx)
	admitted(ctx).messageArrived()
	if !admitted(ctx).keepPermit() { // a get stays queued when its caller hangs up, and must still count as in flight
		return nil, status.FromContextError(ctx.Err()).Err()
	}
	defer md.permit.Release()
	md.requestID = requestIDIn(message)
	run := func(ctx context.Context, req proto.Message) (proto.Message, error) {
		resp, err := handler(ctx, req)
		if err != nil {
			return nil, err
		}
		return resp.(proto.Message), nil
	}
	resp, c, err := t.calls.invoke(ctx, t.peer(ctx), info.FullMethod, md, message, run)
	if err != nil {
		return nil, grpcStatus(err, c)
	}
	return newAnswer(ctx, resp), nil
}

// grpcStatus leaves statuses of other services (health, the nodes' own) as they are. A wrapped status
// came from another node, and must not reach the caller: its text may hold addresses.
func grpcStatus(err error, c *call) error {
	if _, ok := err.(interface{ GRPCStatus() *status.Status }); ok {
		return err
	}
	return grpcError(refusalOf(err), requestIDText(c))
}

func requestIDText(c *call) string {
	if c == nil {
		return ""
	}
	return hex.EncodeToString(c.requestID[:])
}

func grpcMetadata(ctx context.Context) metadata {
	md := metadata{permit: admitted(ctx).permit}
	if v := grpcmetadata.ValueFromIncomingContext(ctx, "traceparent"); len(v) > 0 { // copies no other metadata
		md.traceParent = v[0]
	}
	return md
}

func (t *grpcTransport) stream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	ctx := stream.Context()
	err := t.calls.openStream(ctx, t.peer(ctx), info.FullMethod, grpcMetadata(ctx), func(ctx context.Context) error {
		return handler(srv, grpcStream{stream, ctx, t.calls})
	})
	if err == nil {
		return nil
	}
	return grpcError(refusalOf(err), "")
}

// grpcStream gives handlers the context with the call, and only valid requests.
type grpcStream struct {
	grpc.ServerStream
	ctx   context.Context
	calls *dispatcher
}

func (s grpcStream) Context() context.Context { return s.ctx }

func (s grpcStream) SendMsg(m any) error {
	return s.ServerStream.SendMsg(newAnswer(s.ctx, m.(proto.Message)))
}

func (s grpcStream) RecvMsg(m any) error {
	err := s.ServerStream.RecvMsg(m)
	admitted(s.ctx).messageArrived()
	if req, ok := m.(proto.Message); ok && err == nil {
		return s.calls.validate(req)
	}
	return err
}

// healthService answers gRPC health checks with whether this node serves callers. It implements Check but not Watch. Like every
// gRPC call, it needs a client certificate.
type healthService struct {
	healthpb.UnimplementedHealthServer
	replica *replica
}

func (h healthService) Check(_ context.Context, req *healthpb.HealthCheckRequest) (*healthpb.HealthCheckResponse, error) {
	services := []string{"", hexrv1.Vault_ServiceDesc.ServiceName, hexrv1.Auth_ServiceDesc.ServiceName, hexrv1.Audit_ServiceDesc.ServiceName, hexrv1.Cluster_ServiceDesc.ServiceName}
	if !slices.Contains(services, req.GetService()) {
		return nil, errUnknownMethod
	}
	serving := healthpb.HealthCheckResponse_SERVING
	if ok, _ := h.replica.ready(); !ok {
		serving = healthpb.HealthCheckResponse_NOT_SERVING
	}
	return &healthpb.HealthCheckResponse{Status: serving}, nil
}
