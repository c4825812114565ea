package program

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestProxyCopiesOnlyCertificates(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	cert, key := certificateAndKey(t)
	plain := asPEM("CERTIFICATE", cert)
	negativeSerial := asPEM("CERTIFICATE", bytes.Replace(cert, []byte{2, 1, 0x55}, []byte{2, 1, 0xd5}, 1))
	trusted := asPEM("TRUSTED CERTIFICATE", slices.Concat(cert, []byte{0x30, 0}))
	for name, c := range map[string]struct{ file, want string }{
		"text":                {"PASSWORD=hunter2\n", ""},
		"a key beside it":     {asPEM("PRIVATE KEY", key) + "# comment\n" + plain, plain},
		"a mislabelled key":   {asPEM("CERTIFICATE", key), ""},
		"a key after its end": {asPEM("CERTIFICATE", slices.Concat(cert, key)), ""},
		"what OpenSSL trusts": {negativeSerial + trusted, negativeSerial + trusted},
	} {
		file, log := filepath.Join(t.TempDir(), "file"), &strings.Builder{}
		if err := os.WriteFile(file, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		f := startProxy(t, map[string]string{"AWS_CA_BUNDLE": file}, log)
		if got, err := os.ReadFile(f.Vars["AWS_CA_BUNDLE"]); string(got) != c.want+string(f.Tunnels.Certificate()) {
			t.Errorf("%s: got %s, %v", name, got, err)
		}
		if warned := strings.Contains(log.String(), "AWS_CA_BUNDLE"); warned != (c.want == "") {
			t.Errorf("%s: hexrd said %q", name, log)
		}
	}
}

func FuzzCertificatesIn(f *testing.F) {
	cert, key := certificateAndKey(f)
	f.Add([]byte(asPEM("CERTIFICATE", cert) + asPEM("PRIVATE KEY", key)))
	f.Fuzz(func(t *testing.T, text []byte) {
		for block, rest := pem.Decode(certificatesIn(text)); block != nil; block, rest = pem.Decode(rest) {
			if _, err := x509.ParsePKCS8PrivateKey(block.Bytes); err == nil || len(block.Headers) > 0 {
				t.Errorf("copied %v", block)
			}
		}
	})
}

func certificateAndKey(t testing.TB) (cert, key []byte) {
	private, template := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), &x509.Certificate{SerialNumber: big.NewInt(0x55)}
	cert, err1 := x509.CreateCertificate(nil, template, template, private.Public(), private)
	key, err2 := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	return cert, key
}

func asPEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}
