package fields

import (
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// Source is a Query or a Body.
type Source interface {
	Has(name string) bool
	Text(name string) string
	Number(name string) uint64
	Flag(name string) bool
	Fail(message string)
	End() error
}

// Fill sets each field of a message from the field of the same name in src, except for skip. It knows texts, numbers, flags,
// times and durations. It leaves other fields unread, so that End refuses them.
func Fill(m protoreflect.Message, src Source, skip protoreflect.Name) {
	all := m.Descriptor().Fields()
	for i := range all.Len() {
		f := all.Get(i)
		name := string(f.Name())
		if !src.Has(name) || f.Name() == skip || f.Cardinality() == protoreflect.Repeated {
			continue
		}
		switch m.Get(f).Interface().(type) {
		case string:
			m.Set(f, protoreflect.ValueOf(src.Text(name)))
		case bool:
			m.Set(f, protoreflect.ValueOf(src.Flag(name)))
		case uint64:
			m.Set(f, protoreflect.ValueOf(src.Number(name)))
		case uint32: // a page's size, which the method cuts down further
			m.Set(f, protoreflect.ValueOf(uint32(min(src.Number(name), 1<<31))))
		case protoreflect.Message:
			switch f.Message().FullName() {
			case "google.protobuf.Duration":
				m.Set(f, protoreflect.ValueOf(Duration(src, name).ProtoReflect()))
			case "google.protobuf.Timestamp":
				m.Set(f, protoreflect.ValueOf(timestamp(src, name).ProtoReflect()))
			}
		}
	}
}

// Duration reads a time such as 90d or 1h30m; nil if it isn't there.
func Duration(src Source, name string) *durationpb.Duration {
	if !src.Has(name) {
		return nil
	}
	d, err := hexrv1.ParseDuration(src.Text(name))
	if err != nil {
		src.Fail(name + ": " + err.Error())
	}
	return durationpb.New(d)
}

func timestamp(src Source, name string) *timestamppb.Timestamp {
	t, err := time.Parse(time.RFC3339Nano, src.Text(name))
	if err != nil {
		src.Fail(name + ": use RFC 3339, e.g. 2026-01-02T15:04:05Z")
	}
	return timestamppb.New(t)
}
