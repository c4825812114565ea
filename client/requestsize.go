package client

import (
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// checkSize refuses a request that no node decodes. There, gRPC itself would answer, with the code of a throttled call or of an
// internal error.
func checkSize(req any) error {
	m := req.(proto.Message)
	if proto.Size(m) <= hexrv1.MaxRequestElements { // each element takes at least a byte
		return nil
	}
	data, _ := proto.Marshal(m) // sending it reports a failure
	defer clear(data)
	if err := hexrv1.CheckRequestSize(data, m.ProtoReflect().Descriptor()); err != nil {
		return &Error{Code: codes.InvalidArgument, Reason: "BODY_TOO_LARGE", Message: "the request is too large: " + err.Error()}
	}
	return nil
}

// checkedStream applies checkSize to the request of a stream.
type checkedStream struct{ grpc.ClientStream }

func (s checkedStream) SendMsg(req any) error {
	if err := checkSize(req); err != nil {
		return err
	}
	return s.ClientStream.SendMsg(req)
}
