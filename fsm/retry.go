package fsm

import (
	"bytes"
	"encoding/binary"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// RetryWindow bounds two things: how long a client sends a request again, and how long one of those tries may take to reach
// the log before it is refused as stale. The result is remembered for at least twice as long, so that no try is applied
// after another one was.
const RetryWindow = 5 * time.Minute

// spansRemembered is how many whole spans of RetryWindow lie between the one in which a
// request was decided and the one in which it is forgotten.
const spansRemembered = 2

const domainRequest = "request"

var deterministic = proto.MarshalOptions{Deterministic: true}

// decideOnce decides a change. The first try under a request id decides, also when it is
// refused: every later one gets the same answer, whatever happened to the record since.
func (x *access) decideOnce() *fsmpb.Result {
	id := x.t.Opaque(domainRequest, x.caller.ID, string(x.a.GetRequestId()))
	now := spanOf(x.st.Time)
	for span := oldestSpan(x.st.Time); span <= now; span++ {
		var first fsmpb.Remembered
		if x.t.Get(TableRequestID, requestKey(span, id), &first) {
			return x.repeat(&first)
		}
	}
	r := x.decide(x)
	x.t.Set(TableRequestID, requestKey(now, id), &fsmpb.Remembered{
		Digest: x.a.GetRequestDigest(), Result: r, Version: x.version, Detail: x.detail,
	})
	return r
}

// repeat answers a retry with the first try's result. GRANTED becomes REPLAYED. A different request under the same id gets MISMATCH.
func (x *access) repeat(first *fsmpb.Remembered) *fsmpb.Result {
	if !bytes.Equal(first.GetDigest(), x.a.GetRequestDigest()) {
		return outcome(fsmpb.Outcome_OUTCOME_MISMATCH)
	}
	x.version, x.detail = first.GetVersion(), first.GetDetail()
	r := first.GetResult()
	if r.GetOutcome() == fsmpb.Outcome_OUTCOME_GRANTED {
		r.Outcome = fsmpb.Outcome_OUTCOME_REPLAYED
	}
	return r
}

// spanOf numbers the spans of time by which requests are remembered, and forgotten.
func spanOf(t int64) uint32 { return uint32(t / int64(RetryWindow)) }

// oldestSpan is the first span that counts at a time. The store drops those before it.
func oldestSpan(t int64) uint32 { return spanOf(max(t-spansRemembered*int64(RetryWindow), 0)) }

func requestKey(span uint32, id []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, span), id...)
}
