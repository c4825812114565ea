// Package protofield looks at the fields that are set in a protobuf message.
package protofield

import "google.golang.org/protobuf/reflect/protoreflect"

// Walk calls visit for each field that is set in m, at any depth and in no particular order. It stops and returns false at a
// field that this program's protos don't have. It does not look into maps, whose values are all scalars in hexrd.
func Walk(m protoreflect.Message, visit func(protoreflect.FieldDescriptor, protoreflect.Value)) (known bool) {
	if len(m.GetUnknown()) > 0 {
		return false
	}
	known = true
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		visit(f, v)
		switch {
		case f.IsMap() || f.Message() == nil:
		case f.IsList():
			for i := range v.List().Len() {
				known = known && Walk(v.List().Get(i).Message(), visit)
			}
		default:
			known = Walk(v.Message(), visit)
		}
		return known
	})
	return known
}

// HasUnknown reports whether m has a field, at any depth, that this program's protos don't have.
func HasUnknown(m protoreflect.Message) bool {
	return !Walk(m, func(protoreflect.FieldDescriptor, protoreflect.Value) {})
}
