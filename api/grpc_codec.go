package api

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
)

const (
	// streamBytes stands for the stream and its metadata, which gRPC keeps for as long as an answer is unread.
	streamBytes = 8 << 10
	// minAnswerBuffer is above the size up to which gRPC does not give buffers back.
	minAnswerBuffer = 2 << 10
)

// codec is protobuf for gRPC, with bounds on the memory that requests and unread answers take.
type codec struct {
	decode func([]byte, proto.Message) error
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

// grpcAnswer is the pool of its own buffer, since only a pool learns when gRPC has sent or dropped an answer.
// The bytes on the connection don't tell: a caller can hold an answer back by flow control, and read other frames.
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
