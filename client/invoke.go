package client

import (
	"context"
	"errors"
	"fmt"

	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const (
	maxMessage = 16 << 20

	// maxSessionRequest bounds a request in the session, which has no flow control of its own.
	// Larger ones go over gRPC.
	maxSessionRequest = 16 << 10
)

// sessionMethods are called in the session: what agents and brokers call often.
var sessionMethods = map[string]bool{
	hexrv1.Vault_Get_FullMethodName: true, hexrv1.Vault_Put_FullMethodName: true, hexrv1.Vault_Describe_FullMethodName: true,
	hexrv1.Vault_Use_FullMethodName: true,
}

// errUseGRPC says that the session doesn't take a call. Nothing of it was sent.
var errUseGRPC = errors.New("this call goes over gRPC")

// Invoke makes one try of a unary call: gRPC's generated clients call it.
func (r *route) Invoke(ctx context.Context, method string, req, reply any, opts ...grpc.CallOption) error {
	ctx = withTrace(ctx)
	if r.prefersSession(method) { // this package calls those methods without options
		if err := r.callInSession(ctx, method, req.(proto.Message), reply.(proto.Message)); !errors.Is(err, errUseGRPC) {
			return err
		}
	}
	l, err := r.link(ctx, protoGRPC)
	if err != nil {
		return err
	}
	return l.Invoke(ctx, method, req, reply, opts...)
}

// NewStream begins a call that streams: gRPC's generated clients call it.
func (r *route) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	l, err := r.link(ctx, protoGRPC)
	if err != nil {
		return nil, err
	}
	return l.NewStream(ctx, desc, method, opts...)
}

// prefersSession avoids a second connection for a call that either protocol serves well.
func (r *route) prefersSession(method string) bool {
	if method == hexrv1.Vault_WhoAmI_FullMethodName {
		return r.node.link(protoSession) != nil || r.client.connectors[protoSession].running() != nil
	}
	return sessionMethods[method] && !r.node.channelSuffices()
}

func (r *route) callInSession(ctx context.Context, method string, req, reply proto.Message) error {
	call := &hexrv1.Call{Method: method}
	var ok bool
	if call.Traceparent, ok = onlyTraceparent(ctx); !ok || proto.Size(req) > maxSessionRequest {
		return errUseGRPC
	}
	var err error
	if call.Request, err = proto.Marshal(req); err != nil {
		return status.Error(codes.Internal, "the request cannot be encoded")
	}
	l, err := r.link(ctx, protoSession)
	if err != nil {
		return err
	}
	l.hold()
	a, err := l.session.call(ctx, call)
	l.release()
	if err != nil {
		return err
	}
	if e := a.GetError(); e != nil {
		return fromMessage(e)
	}
	if err := proto.Unmarshal(a.GetResponse(), reply); err != nil {
		return status.Error(codes.Internal, "the response cannot be decoded")
	}
	return nil
}

// withTrace names the caller's span to the node, if ctx has one: the node's span and audit row belong to its trace.
func withTrace(ctx context.Context) context.Context {
	span := trace.SpanContextFromContext(ctx)
	if md, _ := metadata.FromOutgoingContext(ctx); !span.IsValid() || len(md.Get("traceparent")) > 0 {
		return ctx
	}
	parent := fmt.Sprintf("00-%s-%s-%s", span.TraceID(), span.SpanID(), span.TraceFlags())
	return metadata.AppendToOutgoingContext(ctx, "traceparent", parent)
}

// onlyTraceparent reads the one piece of metadata that a session sends along. It returns false if
// the call has others.
func onlyTraceparent(ctx context.Context) (string, bool) {
	md, ok := metadata.FromOutgoingContext(ctx)
	if !ok {
		return "", true
	}
	v := md.Get("traceparent")
	if len(v) == 1 {
		return v[0], len(md) == 1
	}
	return "", len(md) == 0
}
