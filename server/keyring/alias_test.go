package keyring_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/internal/unixsocket"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/server"
	"github.com/hexrdev/hexrd/server/keyring"
	"github.com/hexrdev/hexrd/server/unseal"
)

const (
	awsAlias     = "arn:aws:kms:eu-central-1:111122223333:alias/hexrd"
	awsNextKey   = "arn:aws:kms:eu-central-1:111122223333:key/next"
	awsStrangers = "arn:aws:kms:eu-central-1:999999999999:key/strange"
)

// startAWSWithAlias starts a KMS whose ciphertexts name their key, as AWS's do. The alias points to awsKey until the test moves
// it. Moving it to "" deletes it.
func startAWSWithAlias(t *testing.T) (move func(key string)) {
	var target atomic.Pointer[string]
	target.Store(new(awsKey))
	useAsAWS(t, startKMS(t, func(k *testKMS, w http.ResponseWriter, r *http.Request, body []byte) error {
		var req struct {
			KeyID                     string `json:"KeyId"`
			Plaintext, CiphertextBlob []byte
		}
		if err := json.Unmarshal(body, &req); err != nil {
			return err
		}
		refuse := func(exception string) error {
			http.Error(w, fmt.Sprintf(`{"__type": %q}`, exception), http.StatusBadRequest)
			return nil
		}
		key := req.KeyID
		if key == awsAlias {
			if key = *target.Load(); key == "" {
				return refuse("NotFoundException")
			}
		}
		if r.Header.Get("X-Amz-Target") == "TrentService.Encrypt" {
			return json.NewEncoder(w).Encode(map[string]any{"KeyId": key, "CiphertextBlob": append([]byte(key+" "), k.seal(req.Plaintext, key)...)})
		}
		used, sealed, _ := strings.Cut(string(req.CiphertextBlob), " ")
		if key != "" && key != used {
			return refuse("IncorrectKeyException")
		}
		plain, err := k.open([]byte(sealed), used)
		return errors.Join(err, json.NewEncoder(w).Encode(map[string]any{"KeyId": used, "Plaintext": plain}))
	}))
	return func(key string) { target.Store(&key) }
}

func TestMovedAliasLocksNothingOut(t *testing.T) {
	testpace.Costly(t)
	move, alias := startAWSWithAlias(t), []string{"awskms:" + awsAlias}
	c := testcluster.Start(t, 1, func(_ string, c *server.Config) { c.Unseal = alias })
	dir := c.Config("n1").DataDir
	socket := c.Config("n1").AdminSocket
	change := func(how string) error {
		return unixsocket.Call(t.Context(), socket, http.MethodPost, "/unseal/"+how, server.UnsealRequest{Unsealers: alias}, nil)
	}
	lists := func(changed error, want ...string) {
		t.Helper()
		var got []string
		if err := errors.Join(changed, unixsocket.Call(t.Context(), socket, http.MethodGet, "/unseal", nil, &got)); err != nil || !slices.Equal(got, want) {
			t.Errorf("the unsealers are %q, want %q: %v", got, want, err)
		}
	}
	lists(nil, "awskms:"+awsKey)
	if err := change("add"); err == nil || !strings.Contains(err.Error(), "already listed") {
		t.Errorf("adding the same key again: %v", err)
	}
	b, err := c.Operator.Backup(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	backup, err := io.ReadAll(b)
	if err := errors.Join(err, b.Close()); err != nil {
		t.Fatal(err)
	}

	move(awsNextKey)
	var log testcluster.Buffer
	file := keyring.NodeKeyFile{Dir: dir, Logger: slog.New(slog.NewTextHandler(&log, nil))}
	if _, err := file.Open(t.Context(), alias); err != nil || log.String() != "" {
		t.Errorf("unsealing with the same configuration: %v\n%s", err, log.String())
	}
	from := server.BackupSource{Reader: bytes.NewReader(backup), Opener: keyring.Opener{Unsealers: alias}}
	if _, err := from.Verify(t.Context(), t.TempDir()); err != nil {
		t.Error(err)
	}
	lists(change("add"), "awskms:"+awsKey, "awskms:"+awsNextKey)
	lists(change("remove"), "awskms:"+awsKey)
}

// TestUnresolvedAlias: earlier releases stored the alias itself.
func TestUnresolvedAlias(t *testing.T) {
	move := startAWSWithAlias(t)
	wrapWith := func(arn string) (unseal.Unsealer, []byte) {
		u, err := unseal.Parse("awskms:" + arn)
		if err != nil {
			t.Fatal(err)
		}
		wrapped, err := u.Wrap(t.Context(), []byte("node key"))
		if err != nil {
			t.Fatal(err)
		}
		return u, wrapped
	}
	alias, wrapped := wrapWith(awsAlias)
	next, _ := wrapWith(awsNextKey)
	_, foreign := wrapWith(awsStrangers)
	for _, target := range []string{awsKey, awsNextKey, ""} {
		move(target)
		if key, err := alias.Unwrap(t.Context(), wrapped); err != nil || string(key) != "node key" {
			t.Errorf("with the alias at %q: %v", target, err)
		}
	}
	if _, err := alias.Unwrap(t.Context(), foreign); !errors.Is(err, seal.ErrWrongWrapper) {
		t.Errorf("with another account's ciphertext: %v", err)
	}
	if _, err := next.Unwrap(t.Context(), wrapped); err == nil {
		t.Error("a key's ARN opens another key's ciphertext")
	}
}
