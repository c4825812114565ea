package api

import (
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// maxFields of a request, with all elements of its lists, is far more than a valid one has.
const maxFields = 4096

var errTooManyFields = errors.New("the request has too many elements")

// decodeRequest counts a request's fields before it decodes them. An empty element takes two bytes on the wire and
// 150 in memory, so the size of a request does not bound what it costs.
func decodeRequest(data []byte, req proto.Message) error {
	if countFields(data, req.ProtoReflect().Descriptor()) > maxFields {
		return errTooManyFields
	}
	return proto.Unmarshal(data, req)
}

// countFields stops beyond maxFields, or where the message is malformed.
func countFields(data []byte, message protoreflect.MessageDescriptor) (count int) {
	for ; count <= maxFields; count++ {
		number, kind, size := protowire.ConsumeField(data)
		if size < 0 {
			break
		}
		if field := message.Fields().ByNumber(number); field != nil && kind == protowire.BytesType {
			_, _, tagSize := protowire.ConsumeTag(data)
			value, _ := protowire.ConsumeBytes(data[tagSize:])
			if field.Message() != nil {
				count += countFields(value, field.Message())
			} else if field.IsPacked() {
				count += len(value)
			}
		}
		data = data[size:]
	}
	return count
}

// CallersCodec makes a gRPC server bound the elements of requests. It is not for nodes, whose batches have more.
func CallersCodec() grpc.ServerOption {
	return grpc.ForceServerCodecV2(callersCodec{encoding.GetCodecV2(grpcproto.Name)})
}

type callersCodec struct{ encoding.CodecV2 }

func (callersCodec) Unmarshal(data mem.BufferSlice, req any) error {
	buf := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer buf.Free()
	return decodeRequest(buf.ReadOnlyData(), req.(proto.Message))
}
