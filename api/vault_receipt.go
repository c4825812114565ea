package api

import (
	"crypto/hmac"
	"crypto/sha256"
	"time"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// receipts signs and checks the receipts of one agent's uses. A check has no audit row, so it must answer only for a use that
// has one. Otherwise a broker could probe for secrets.
type receipts struct {
	keys  *seal.Keyring
	agent string // SPIFFE ID
}

func (r receipts) mac(body []byte) []byte {
	mac := r.keys.Opaque("receipt", r.agent, string(body))
	return mac[:]
}

// sign returns nil for a nil receipt, which the log gives below feature level 2.
func (r receipts) sign(receipt *fsmpb.Receipt) ([]byte, error) {
	if receipt == nil {
		return nil, nil
	}
	body, err := proto.Marshal(receipt)
	return append(r.mac(body), body...), err
}

func (r receipts) verify(signed []byte) (_ *fsmpb.Receipt, ok bool) {
	if len(signed) < sha256.Size {
		return nil, false
	}
	receipt, body := &fsmpb.Receipt{}, signed[sha256.Size:]
	return receipt, hmac.Equal(signed[:sha256.Size], r.mac(body)) && proto.Unmarshal(body, receipt) == nil
}

// ended returns the uses that may not continue.
func (r receipts) ended(store Store, all [][]byte) (ended []*hexrv1.EndedUse, err error) {
	st, now := store.State(), time.Now().UnixNano()
	err = store.Read(func(rows fsm.Rows) error {
		for i, signed := range all {
			receipt, ok := r.verify(signed)
			if !ok {
				return invalid("receipts: send only those that Use returned for this agent")
			}
			switch st.CheckReceipt(rows, r.agent, receipt, now) {
			case fsmpb.Outcome_OUTCOME_GRANTED:
			case fsmpb.Outcome_OUTCOME_DENIED:
				ended = append(ended, &hexrv1.EndedUse{Index: uint32(i), Reason: errIdentityChanged.Reason, Message: errIdentityChanged.Message})
			case fsmpb.Outcome_OUTCOME_BLOCKED: // as the call's error, brokers would take it for an outage, and let the use continue
				ended = append(ended, &hexrv1.EndedUse{Index: uint32(i), Reason: errClosed.Reason, Message: errClosed.Message})
			default:
				ended = append(ended, &hexrv1.EndedUse{Index: uint32(i), Reason: "SECRET_GONE",
					Message: "the secret in use has expired, or was deleted or destroyed: retry if it has been replaced"})
			}
		}
		return nil
	})
	return ended, err
}
