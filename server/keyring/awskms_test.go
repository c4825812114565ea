package keyring_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
	"github.com/hexrdev/hexrd/server/keyring"
)

const (
	awsKey    = "arn:aws:kms:eu-central-1:111122223333:key/1234abcd-12ab-34cd-56ef-1234567890ab"
	awsRegion = "eu-central-1"
	// awsContext is the encryption context of every released version.
	awsContext = "map[associatedData:6865787264206e6f6465206b6579]"
)

var awsCredentials = aws.Credentials{AccessKeyID: "AKIATEST", SecretAccessKey: "test secret"}

// TestAWSKMS: the official client unseals a node through a server that checks its signatures.
func TestAWSKMS(t *testing.T) { unsealsWith(t, startAWS(t), "awskms:"+awsKey) }

// TestBackupOpensWithKMS: the KMS key that unseals a node opens its backups, and the node's key file does not.
func TestBackupOpensWithKMS(t *testing.T) {
	testpace.Costly(t)
	kms, file := startAWS(t), ""
	c := testcluster.Start(t, 1, func(_ string, c *server.Config) {
		file = c.Unseal[0]
		c.Unseal = append(c.Unseal, "awskms:"+awsKey)
	})
	backUp := func() ([]byte, error) {
		b, err := c.Operator.Backup(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = b.Close() }()
		return io.ReadAll(b)
	}
	kms.away.Store(true)
	if _, err := backUp(); !errors.Is(err, client.ErrPrecondition) || !strings.Contains(err.Error(), "unseal test") {
		t.Errorf("nothing would open the backup, and it is made: %v", err)
	}
	kms.away.Store(false)
	data, err := backUp()
	if err != nil {
		t.Fatal(err)
	}
	verify := func(unsealer string) error {
		from := server.BackupSource{Reader: bytes.NewReader(data), Opener: keyring.Opener{Unsealers: []string{unsealer}}}
		_, err := from.Verify(t.Context(), t.TempDir())
		return err
	}
	if err := verify("awskms:" + awsKey); err != nil {
		t.Error(err)
	}
	if err := verify(file); err == nil || !strings.Contains(err.Error(), "can be decrypted with --unseal awskms:"+awsKey) {
		t.Errorf("with the node's key file: %v", err)
	}
}

// TestBackupWhileAKeyIsRotated: a new key seals from the moment on in which the backup is made, whose log does not know it. The
// restored cluster goes on with the key before, and can rotate that.
func TestBackupWhileAKeyIsRotated(t *testing.T) {
	testpace.Costly(t)
	kms := startAWS(t)
	withKMS := func(_ string, c *server.Config) { c.Unseal = append(c.Unseal, "awskms:"+awsKey) }
	c := testcluster.Start(t, 1, withKMS)
	rotate := func(op *client.Client) {
		next, err := op.RotateKeys(t.Context(), "value")
		if err != nil {
			t.Fatal(err)
		}
		testcluster.Until(t, "the new key to be active", func() bool {
			all, err := op.KeysStatus(t.Context())
			return err == nil && slices.ContainsFunc(all, func(k *hexrv1.Key) bool { return k.GetId() == next[0].GetId() && k.GetState() == "active" })
		})
	}
	kms.meanwhile.Store(new(func() { rotate(c.Operator) }))
	b, err := c.Operator.Backup(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = b.Close() }()
	cfg := c.Add("r1", withKMS)
	cfg.Join = nil // as in a drill, since the first cluster still runs
	from := server.BackupSource{Reader: b, Opener: keyring.Opener{Unsealers: []string{"awskms:" + awsKey}}}
	if _, err := from.Restore(t.Context(), *cfg); err != nil {
		t.Fatal(err)
	}
	if kms.meanwhile.Load() != nil {
		t.Fatal("no key was rotated: the test shows nothing")
	}
	c.StartNode("r1")
	only := client.Config{Addrs: []string{cfg.Bind}, OnlyAddrs: true}
	op, bot := c.Dial("/hexr/operator/ann", only), c.Dial("/agent/acme/bot/main", only)
	testcluster.Open(t, op)
	testcluster.Until(t, "the restored cluster", func() bool {
		_, err := bot.Put(t.Context(), "before", []byte("v"), client.PutOptions{})
		return err == nil
	})
	rotate(op)
	if _, err := bot.Put(t.Context(), "after", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "both secrets to be under the newest key", func() bool {
		all, err := op.KeysStatus(t.Context())
		return err == nil && slices.ContainsFunc(all, func(k *hexrv1.Key) bool {
			return k.GetKind() == "value" && k.GetState() == "active" && k.GetVersions() == 2
		})
	})
}

func startAWS(t *testing.T) *testKMS {
	t.Helper()
	return useAsAWS(t, startKMS(t, answerAWS))
}

func useAsAWS(t *testing.T, kms *testKMS) *testKMS {
	t.Helper()
	for name, value := range map[string]string{
		"AWS_ENDPOINT_URL_KMS": kms.URL, "AWS_CA_BUNDLE": kms.bundle(t), "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_ACCESS_KEY_ID": awsCredentials.AccessKeyID, "AWS_SECRET_ACCESS_KEY": awsCredentials.SecretAccessKey,
	} {
		t.Setenv(name, value)
	}
	return kms
}

func answerAWS(k *testKMS, w http.ResponseWriter, r *http.Request, body []byte) error {
	if err := checkAWSSignature(r, body); err != nil {
		return err
	}
	var req struct {
		KeyID             string `json:"KeyId"`
		Plaintext         []byte
		CiphertextBlob    []byte
		EncryptionContext map[string]string
	}
	if err := json.Unmarshal(body, &req); err != nil {
		return err
	}
	if req.KeyID != awsKey || fmt.Sprint(req.EncryptionContext) != awsContext {
		return fmt.Errorf("key %q, context %v", req.KeyID, req.EncryptionContext)
	}
	answer, ad := map[string]any{"KeyId": awsKey}, fmt.Sprint(req.EncryptionContext)
	var err error
	switch target := r.Header.Get("X-Amz-Target"); target {
	case "TrentService.Encrypt":
		answer["CiphertextBlob"] = k.seal(req.Plaintext, ad)
	case "TrentService.Decrypt":
		answer["Plaintext"], err = k.open(req.CiphertextBlob, ad)
	default:
		err = fmt.Errorf("operation %q", target)
	}
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/x-amz-json-1.1")
	return json.NewEncoder(w).Encode(answer)
}

// checkAWSSignature signs what it got once more.
func checkAWSSignature(r *http.Request, body []byte) error {
	got := r.Header.Get("Authorization")
	_, signed, _ := strings.Cut(got, "SignedHeaders=")
	signed, _, _ = strings.Cut(signed, ",")
	again, err := http.NewRequestWithContext(r.Context(), r.Method, "https://"+r.Host+r.URL.Path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	for name, values := range r.Header {
		if slices.Contains(strings.Split(signed, ";"), strings.ToLower(name)) {
			again.Header[name] = values
		}
	}
	at, err := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date"))
	if err != nil {
		return err
	}
	sum := sha256.Sum256(body)
	if err := v4.NewSigner().SignHTTP(r.Context(), awsCredentials, again, hex.EncodeToString(sum[:]), "kms", awsRegion, at); err != nil {
		return err
	}
	if again.Header.Get("Authorization") != got {
		return errors.New("the signature is wrong")
	}
	return nil
}

// TestKMSThatOnlyEncrypts: the node says so when it is new, and not at its first restart.
func TestKMSThatOnlyEncrypts(t *testing.T) {
	kms := startAWS(t)
	kms.meanwhile.Store(new(func() { kms.away.Store(true) }))
	var log testcluster.Buffer
	f := keyring.NodeKeyFile{Dir: t.TempDir(), Logger: slog.New(slog.NewTextHandler(&log, nil))}
	created := make(chan error, 1)
	go func() {
		_, err := f.Create(t.Context(), []string{"awskms:" + awsKey})
		created <- err
	}()
	testcluster.Until(t, "it to begin or complain", func() bool { return f.Exists() || strings.Contains(log.String(), "cannot unseal this node") })
	if f.Exists() {
		t.Error("the node begins with a key that its KMS has never opened")
	}
	kms.away.Store(false)
	if err := <-created; err != nil {
		t.Error(err)
	}
}
