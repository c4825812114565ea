package hexrv1

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

const (
	// MaxRequestSize bounds a gRPC request, in bytes. It is above the largest value with its labels, so that a node can say which
	// limit a request exceeds.
	MaxRequestSize = 5 << 18
	// MaxRequestElements bounds the fields of a request, with all elements of its lists. It is far more than a valid one has.
	MaxRequestElements = 4096
)

// CheckRequestSize fails for an encoded request that a node does not decode. An empty element takes two bytes on the wire and 150 in
// memory, so the size alone does not bound what a request costs.
func CheckRequestSize(data []byte, message protoreflect.MessageDescriptor) error {
	if len(data) > MaxRequestSize {
		return fmt.Errorf("it has %d bytes, and the limit is %d", len(data), MaxRequestSize)
	}
	if countFields(data, message) > MaxRequestElements {
		return fmt.Errorf("it has too many elements, such as labels or paths, and the limit is %d", MaxRequestElements)
	}
	return nil
}

// countFields stops beyond MaxRequestElements, or where the message is malformed.
func countFields(data []byte, message protoreflect.MessageDescriptor) (count int) {
	for ; count <= MaxRequestElements; count++ {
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
