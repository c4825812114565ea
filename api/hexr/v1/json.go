package hexrv1

import (
	"encoding/base64"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// ToJSON turns a message of this API into what encoding/json prints as the
// HTTP/JSON side and the command line show it: names as in the proto, numbers as
// numbers, times in RFC 3339, durations such as 90d, bytes as base64, enums in
// lower case; unset messages are left out.
func ToJSON(m proto.Message) any { return messageJSON(m.ProtoReflect()) }

// omitEmpty has the fields that released responses lack. The released OpenAPI document forbids unknown properties, so clients that
// validate against it must not see these until somebody uses their feature.
var omitEmpty = map[protoreflect.FullName]bool{
	"hexr.v1.GetResponse.object": true, "hexr.v1.SecretInfo.object": true, "hexr.v1.PutResponse.metadata": true, "hexr.v1.ListResponse.folders": true,
	"hexr.v1.Target.database": true, "hexr.v1.Target.scheme": true, "hexr.v1.Target.parameters": true,
	"hexr.v1.Target.also_bearer": true, "hexr.v1.Binding.lead": true, "hexr.v1.Target.ca": true, "hexr.v1.Target.password_auth": true,
	"hexr.v1.LoginResponse.classes": true,
}

func messageJSON(m protoreflect.Message) any {
	switch v := m.Interface().(type) {
	case *timestamppb.Timestamp:
		return v.AsTime().Format(time.RFC3339Nano)
	case *durationpb.Duration:
		return FormatDuration(v.AsDuration())
	}
	out := map[string]any{}
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		if !m.Has(f) && (f.HasPresence() || omitEmpty[f.FullName()]) {
			continue
		}
		out[string(f.Name())] = fieldJSON(f, m.Get(f))
	}
	return out
}

func fieldJSON(f protoreflect.FieldDescriptor, v protoreflect.Value) any {
	switch {
	case f.IsMap():
		out := map[string]any{}
		v.Map().Range(func(k protoreflect.MapKey, v protoreflect.Value) bool {
			out[k.String()] = scalarJSON(f.MapValue(), v)
			return true
		})
		return out
	case f.IsList():
		out := make([]any, 0, v.List().Len())
		for i := range v.List().Len() {
			out = append(out, scalarJSON(f, v.List().Get(i)))
		}
		return out
	}
	return scalarJSON(f, v)
}

func scalarJSON(f protoreflect.FieldDescriptor, v protoreflect.Value) any {
	switch f.Kind() {
	case protoreflect.MessageKind:
		return messageJSON(v.Message())
	case protoreflect.EnumKind:
		if value := f.Enum().Values().ByNumber(v.Enum()); value != nil {
			return strings.ToLower(string(value.Name()))
		}
	case protoreflect.BytesKind:
		return base64.StdEncoding.EncodeToString(v.Bytes())
	}
	return v.Interface()
}
