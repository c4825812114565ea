package api

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const (
	// streamBytes estimates the memory of a stream and its metadata, which gRPC holds for as long as the answer is unread.
	streamBytes = 8 << 10
	// minAnswerBuffer is above gRPC's pooling threshold. gRPC never returns a smaller buffer to its pool, so Put would not be
	// called.
	minAnswerBuffer = 2 << 10
)

// codec is protobuf for gRPC, with bounds on the memory that requests and unread answers take.
type codec struct {
	decode func([]byte, proto.Message) error
}

func decodeRequest(data []byte, req proto.Message) error {
	if err := hexrv1.CheckRequestSize(data, req.ProtoReflect().Descriptor()); err != nil {
		return err
	}
	return proto.Unmarshal(data, req)
}

// ForNodes follows GRPCOptions in the server for other nodes. Their batches have more elements than a caller's request may.
func ForNodes() grpc.ServerOption { return grpc.ForceServerCodecV2(codec{proto.Unmarshal}) }

func (codec) Name() string { return "proto" }

func (c codec) Unmarshal(data mem.BufferSlice, req any) error {
	buf := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer buf.Free()
	return c.decode(buf.ReadOnlyData(), req.(proto.Message))
}

// Marshal takes what newAnswer returns.
func (codec) Marshal(v any) (_ mem.BufferSlice, err error) {
	a := v.(*grpcAnswer)
	buf := a.Get(max(a.size, minAnswerBuffer))
	if *buf, err = (proto.MarshalOptions{UseCachedSize: true}).MarshalAppend((*buf)[:0], a.message); err != nil { // newAnswer has measured it
		return nil, err
	}
	a.message = nil // the buffer may wait for long
	return mem.BufferSlice{mem.NewBuffer(buf, a)}, nil
}

// grpcAnswer acts as the pool of its own buffer, because the call to Put is the only sign that gRPC has sent or dropped the
// answer. Counting bytes on the connection won't do: a caller can stall one answer by flow control and still read other frames.
type grpcAnswer struct {
	mem.NopBufferPool // gRPC's own pool would take 1 MiB for an answer of 33 KiB

	message    proto.Message
	size       int
	connection *grpcConnection
}

// newAnswer counts a message as unread until gRPC gives its buffer back.
func newAnswer(ctx context.Context, message proto.Message) *grpcAnswer {
	_ = grpc.SetSendCompressor(ctx, encoding.Identity) // gRPC would give the buffer back at once, and keep a compressed copy
	a := &grpcAnswer{message: message, size: proto.Size(message), connection: connectionOf(ctx)}
	admitted(ctx).permit.CountAnswer(&a.connection.Connection, a.size+streamBytes)
	return a
}

// Put is not called for an answer whose call is reset at the moment of sending. That one counts until the connection ends.
func (a *grpcAnswer) Put(*[]byte) { a.connection.released.Add(uint64(a.size + streamBytes)) }
