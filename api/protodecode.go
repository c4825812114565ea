package api

import (
	"errors"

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
