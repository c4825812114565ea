package api

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"buf.build/go/protovalidate"
	"golang.org/x/time/rate"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/api/ratelimit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/overload"
	"github.com/hexrdev/hexrd/internal/protofield"
	"github.com/hexrdev/hexrd/internal/quiet"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// dispatcher runs the calls of all transports. A transport first asks beginCall whether the caller is
// within its limits, then reads the request, and hands it to invoke or openStream.
type dispatcher struct {
	replica *replica
	methods map[string]*method
	rules   protovalidate.Validator
	limits  *ratelimit.Limiter
	logins  *ratelimit.Limiter // see beginLogin
	gate    *overload.Gate
	metrics *metrics
	traced  func(method, answer, parent string, began time.Time) // or nil
	log     *slog.Logger
	failed  rate.Sometimes // bounds the log lines of logFailure

	afterPanic func() // fault.FailTests, except in the tests that panic on purpose
}

// call is a call whose caller is known.
type call struct {
	peer      Peer
	caller    fsm.Caller
	method    *method
	requestID [16]byte
	digest    []byte // see requestDigest
	traceID   []byte // 16 bytes or none
	permit    *ratelimit.Permit
	decided   uint64 // raft index at which the log decided on it; 0: not yet

	brokerIssued time.Time // of the credential of the broker that calls in this agent's name

	unreadable *fsmpb.Secret // the metadata of the deleted or destroyed version that a get was refused, or nil
}

type callKey struct{}

func callOf(ctx context.Context) *call { return ctx.Value(callKey{}).(*call) }

// metadata is what comes with a request's message.
type metadata struct {
	requestID   []byte // 16 bytes or none
	traceParent string
	permit      *ratelimit.Permit
}

// invoke is the path of all unary calls. It identifies the caller, checks that its class may call the method, validates the
// request, and runs the handler.
func (d *dispatcher) invoke(ctx context.Context, peer Peer, method string, md metadata, req proto.Message,
	handler func(context.Context, proto.Message) (proto.Message, error),
) (resp proto.Message, c *call, err error) {
	defer d.end(method, md, time.Now(), &err)
	peer.addCalls(1)
	defer peer.addCalls(-1)
	if c, err = d.authorise(ctx, peer, method, md, req); err == nil {
		err = d.validate(req)
	}
	if err != nil {
		return nil, c, err
	}
	if c.digest, err = requestDigest(d.replica, method, req); err != nil {
		return nil, c, err
	}
	resp, err = handler(context.WithValue(ctx, callKey{}, c), req)
	recordOutcome(ctx, c, err)
	return resp, c, err
}

// openStream is invoke for streams. Their requests are validated when they are read.
func (d *dispatcher) openStream(ctx context.Context, peer Peer, method string, md metadata, run func(context.Context) error) (err error) {
	defer d.end(method, md, time.Now(), &err)
	peer.addCalls(1)
	defer peer.addCalls(-1)
	if peer.AddStreams != nil {
		peer.AddStreams(1)
		defer peer.AddStreams(-1)
	}
	c, err := d.authorise(ctx, peer, method, md, nil)
	if err != nil {
		return err
	}
	defer c.permit.Release()
	if err := c.permit.BecomeStream(d.replica.limits()); err != nil {
		return err
	}
	return run(context.WithValue(ctx, callKey{}, c))
}

// end is deferred by every call. It answers a panic, logs a failure, and counts the call.
func (d *dispatcher) end(method string, md metadata, began time.Time, err *error) {
	if v := recover(); v != nil {
		d.logPanic(method, v)
		*err = errInternal
	}
	method = d.metricName(method)
	*err = d.logFailure(method, *err)
	answer := d.metrics.answered(method, *err, time.Since(began))
	if d.traced != nil && md.traceParent != "" {
		d.traced(method, answer, md.traceParent, began)
	}
}

// authorise finds out who calls, and whether callers of that class may call the method. req is nil for a stream.
func (d *dispatcher) authorise(ctx context.Context, peer Peer, name string, md metadata, req proto.Message) (*call, error) {
	m := d.methods[name]
	if m == nil {
		return nil, errUnknownMethod
	}
	if isLogin(name) {
		id, err := requestID(md.requestID)
		return &call{peer: peer, method: m, requestID: id, traceID: traceID(md.traceParent), permit: md.permit}, err
	}
	if peer.ID == "" {
		return nil, errUnauthenticated
	}
	caller, err := d.replica.identify(d.limits, peer.ID)
	if err != nil {
		return nil, err
	}
	c := &call{peer: peer, caller: caller, method: m, traceID: traceID(md.traceParent), permit: md.permit}
	if c.requestID, err = requestID(md.requestID); err != nil {
		return nil, err
	}
	if d.replica.state().Revoked(caller, peer.IssuedAt) {
		closeAfter(closeDelay, peer) // a client presents its new certificate only on a new connection
	}
	switch {
	case !slices.Contains(m.classes, caller.Class):
		d.recordWrongClass(ctx, c, req)
		return c, wrongClass(caller.Class, m.classes)
	case !peer.NotAfter.After(time.Now()):
		return c, errExpired
	case !d.replica.state().Signers.Has(peer.Signers):
		closeAfter(closeDelay, peer) // the listener keeps the connection of a caller that was already refused
		return c, errSignerChanged
	case d.replica.Store() == nil && m.needsCluster():
		return c, errWaiting
	case m.audited == 0: // for audited methods, the state machine checks for blocks
		return c, d.replica.checkCaller(c)
	}
	return c, nil
}

// recordWrongClass gives a refused call its row: auditors want to see an agent that tries to be an operator. The call is refused
// even if the row can't be written.
func (d *dispatcher) recordWrongClass(ctx context.Context, c *call, req proto.Message) {
	if c.method.audited == 0 || d.replica.state() == d.replica.noCluster {
		return
	}
	tried := &fsmpb.WrongClass{Operation: uint32(c.method.audited)}
	if r, ok := req.(interface{ GetPath() string }); ok {
		if path, err := fsm.ParsePath(r.GetPath()); err == nil {
			tried.Path = string(path)
		}
	}
	if r, ok := req.(interface{ GetScope() string }); ok && r.GetScope() != "" {
		if scope, err := fsm.ParseScope(c.caller, r.GetScope()); err == nil {
			tried.Scope = scope.String()
		}
	}
	_, _, _ = d.replica.decide(context.WithValue(ctx, callKey{}, c), &fsmpb.Access{Op: &fsmpb.Access_WrongClass{WrongClass: tried}})
}

// validate checks the rules in the proto. It refuses a hexr.v1 request with unknown fields, since a newer client may have put a
// restriction there. Calls between nodes may have such fields during an upgrade.
func (d *dispatcher) validate(req proto.Message) error {
	if m := req.ProtoReflect(); m.Descriptor().ParentFile().Package() == "hexr.v1" && protofield.HasUnknown(m) {
		return errUnknownField
	}
	if batch, ok := req.(*hexrv1.BatchGetRequest); ok && validBatch(batch) {
		return nil
	}
	err := d.rules.Validate(req)
	if err == nil {
		return nil
	}
	var violations *protovalidate.ValidationError
	if !errors.As(err, &violations) || len(violations.Violations) == 0 {
		return errInternal
	}
	v := violations.Violations[0].Proto
	return invalid(strings.TrimSpace(protovalidate.FieldPathString(v.GetField()) + ": " + v.GetMessage()))
}

// logFailure logs an error that is no refusal, and replaces it by an INTERNAL that names this node, since the client chose the node.
// A read of a damaged store becomes an UNAVAILABLE instead, so that clients try another node.
// It returns other errors unchanged. Those include the errors of a connection, which any caller can cause by hanging up.
func (d *dispatcher) logFailure(method string, err error) error {
	if err == nil || refusalOf(err) != errInternal || errors.Is(err, errInternal) {
		return err
	}
	var network *net.OpError
	if _, fromGRPC := status.FromError(err); fromGRPC || errors.As(err, &network) {
		return err
	}
	d.failed.Do(func() { d.log.Error("request failed with an internal error", "method", method, "error", err) })
	node := d.replica.NodeID()
	switch {
	case !errors.Is(err, fsm.ErrCorrupt):
		return errInternal.With("internal error: see the log of node " + node)
	case method == hexrv1.Cluster_Backup_FullMethodName: // its stream has begun, so no client retries it
		return errInternal.With("node " + node + " is too damaged to make a backup: use another node, and see the log of node " + node)
	}
	return refusal.NotYet.With("node " + node + " has a damaged file, and cannot answer this request: try another node")
}

// logPanic logs where a handler panicked, but not the panic's value, which may hold a secret. The
// deferred function that recovered calls it directly, so that the stack is still there.
func (d *dispatcher) logPanic(method string, value any) {
	if method != httpMetric && method != sessionMetric {
		method = d.metricName(method)
	}
	d.log.Error("a handler panicked: this is a bug, please report it", "method", method, quiet.Panic(value))
	d.afterPanic()
}

// Names for calls that end before their method is known.
const (
	httpMetric    = "http"
	sessionMetric = "session"
)

// metricName is a method's name for metrics and logs. A name that is not in the method table was made
// up by the caller.
func (d *dispatcher) metricName(method string) string {
	if d.methods[method] == nil {
		return "unknown"
	}
	return method
}
