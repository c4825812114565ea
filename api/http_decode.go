package api

import (
	"encoding/base64"
	"net/http"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/hexrdev/hexrd/api/fields"
	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// decoder makes the message of a method from a request: its path's variable, its query and its body.
type decoder func(variable string, r *http.Request, body []byte) (proto.Message, error)

// decodeAs decodes the methods whose fields have the same names over HTTP as in their message M. GET and DELETE take them from
// the query, and the others from the body. inPath names the field that the path's variable goes into; empty: the route has none.
// The decoders below are for the few methods that differ.
func decodeAs[M any, P interface {
	*M
	proto.Message
}](inPath protoreflect.Name) decoder {
	return func(variable string, r *http.Request, body []byte) (proto.Message, error) {
		var src fields.Source = fields.QueryOf(r)
		if r.Method != http.MethodGet && r.Method != http.MethodDelete {
			src = fields.BodyOf(r, body)
		}
		m := P(new(M)).ProtoReflect()
		if inPath != "" {
			m.Set(m.Descriptor().Fields().ByName(inPath), protoreflect.ValueOf(variable))
		}
		fields.Fill(m, src, inPath)
		return m.Interface(), src.End()
	}
}

func decodeLogin(_ string, r *http.Request, body []byte) (proto.Message, error) {
	b := fields.BodyOf(r, body)
	csr, err := base64.StdEncoding.DecodeString(b.Text("csr"))
	if err != nil {
		b.Fail("csr: must be DER in base64")
	}
	req := &hexrv1.LoginRequest{Token: b.Text("token"), Csr: csr, Class: b.Text("class")}
	return req, b.End()
}

func decodeDestroy(path string, r *http.Request, _ []byte) (proto.Message, error) {
	q := fields.QueryOf(r)
	req := &hexrv1.DestroyRequest{Path: path, Scope: q.Text("scope"), Version: q.Number("version"), KeepBinding: q.Flag("keep_binding")}
	if !q.Flag("destroy") {
		q.Fail("destroy: must be true or omitted")
	}
	return req, q.End()
}

// decodeUndelete takes the scope from the query, as a delete does, or from the body.
func decodeUndelete(path string, r *http.Request, body []byte) (proto.Message, error) {
	q, b := fields.QueryOf(r), fields.ParseBody(body)
	req := &hexrv1.UndeleteRequest{Path: path, Scope: q.Text("scope")}
	if b.Has("scope") {
		req.Scope = b.Text("scope")
	}
	if err := b.End(); err != nil {
		return nil, err
	}
	return req, q.End()
}

func decodePut(path string, r *http.Request, body []byte) (proto.Message, error) {
	b := fields.BodyOf(r, body)
	req := &hexrv1.PutRequest{
		Path: path, Scope: b.Text("scope"), Metadata: b.Texts("metadata"), Rotation: fields.Duration(b, "rotation"),
		Binding: b.Binding("binding"), Role: b.Role("role"), Canary: b.Text("canary"),
		ExpiresIn: fields.Duration(b, "expires_in"), Request: b.Number("request"), Object: b.Flag("object"), KeepMetadata: b.Flag("keep_metadata"),
	}
	if req.Role == nil {
		req.Value = b.SecretValue()
	}
	if req.Binding.GetExchange() != nil { // JSON has no field of its own for this secret
		req.Value, req.ExchangeSecret = nil, req.Value
	}
	if b.Has("expected_version") {
		req.ExpectedVersion = proto.Uint64(b.Number("expected_version"))
	}
	return req, b.End()
}

func decodeRollback(path string, r *http.Request, body []byte) (proto.Message, error) {
	b := fields.BodyOf(r, body)
	req := &hexrv1.RollbackRequest{Path: path, Scope: b.Text("scope"), Version: b.Number("version")}
	if b.Has("expected_version") {
		req.ExpectedVersion = proto.Uint64(b.Number("expected_version"))
	}
	return req, b.End()
}

func decodeBatchGet(_ string, r *http.Request, body []byte) (proto.Message, error) {
	b := fields.BodyOf(r, body)
	return &hexrv1.BatchGetRequest{Paths: fields.Of[[]string](b, "paths"), Scope: b.Text("scope")}, b.End()
}

// decodeWatch goes on where a browser's EventSource stopped: that repeats the last event's id in a
// header.
func decodeWatch(_ string, r *http.Request, _ []byte) (proto.Message, error) {
	q := fields.QueryOf(r)
	req := &hexrv1.WatchRequest{Prefix: q.Text("prefix"), Path: q.Text("path"), Scope: q.Text("scope"), After: q.Text("after")}
	if req.After == "" {
		req.After = r.Header.Get("Last-Event-ID")
	}
	return req, q.End()
}

func decodeRotateStage(path string, r *http.Request, body []byte) (proto.Message, error) {
	b := fields.BodyOf(r, body)
	return &hexrv1.RotateStageRequest{
		Path: path, Scope: b.Text("scope"), Generation: b.Number("generation"), Value: b.SecretValue(), Metadata: b.Texts("metadata"),
	}, b.End()
}

func decodeSetRotation(path string, r *http.Request, body []byte) (proto.Message, error) {
	b := fields.BodyOf(r, body)
	if !b.Has("rotation") {
		b.Fail("rotation: give an interval such as 90d, or 0s for no schedule")
	}
	return &hexrv1.SetRotationRequest{Path: path, Scope: b.Text("scope"), Rotation: fields.Duration(b, "rotation")}, b.End()
}

func decodeAddIdentity(_ string, r *http.Request, body []byte) (proto.Message, error) {
	b := fields.BodyOf(r, body)
	return &hexrv1.AddIdentityRequest{Rule: &hexrv1.IdentityRule{
		Id: b.Text("id"), Class: b.Text("class"), Tenant: b.Text("tenant"), Agent: b.Text("agent"), Process: b.Text("process"), Name: b.Text("name"),
	}}, b.End()
}
