package server

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/server/keyring"
)

const maxAdminRequest = 512 << 10 // the largest JWKS, in base64

// UnsealRequest names what `hexrd unseal add` and `remove` are about.
type UnsealRequest struct {
	Unsealers []string `json:"unsealers"`
}

// RecoveryRequest is the part of a new recovery key that the cluster gets to know.
type RecoveryRequest struct {
	PublicKey string `json:"public_key"` // seal.RecoveryKey.String
	Shares    uint32 `json:"shares"`
	Threshold uint32 `json:"threshold"`
	Replace   bool   `json:"replace"` // the one that there is
}

// handleUnsealing lets this machine's administrator change the node's unsealers and the recovery key. There is no RPC for that on
// purpose: operators could add a key of their own, take a backup, and read every secret without an audit row.
func handleUnsealing(mux *http.ServeMux, u *keyring.Unsealing) {
	mux.HandleFunc("GET /unseal", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(u.List())
	})
	mux.HandleFunc("POST /unseal/test", func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(u.Test(r.Context()))
	})
	mux.HandleFunc("POST /unseal/add", change(func(ctx context.Context, req UnsealRequest) error {
		for _, name := range req.Unsealers {
			if err := u.Add(ctx, name); err != nil {
				return err
			}
		}
		return nil
	}))
	mux.HandleFunc("POST /unseal/remove", change(func(ctx context.Context, req UnsealRequest) error {
		return u.Remove(ctx, req.Unsealers)
	}))
	mux.HandleFunc("POST /recovery", change(func(ctx context.Context, req RecoveryRequest) error {
		public, err := seal.ParseRecoveryKey(req.PublicKey)
		if err != nil {
			return err
		}
		return u.SetRecoveryKey(ctx, &fsmpb.RecoveryCreate{PublicKey: public[:], Shares: req.Shares, Threshold: req.Threshold, Replace: req.Replace})
	}))
}

// change answers 200, or 409 with what is wrong.
func change[T any](do func(context.Context, T) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var req T
		err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxAdminRequest)).Decode(&req)
		if err == nil {
			err = do(r.Context(), req)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
		}
	}
}
