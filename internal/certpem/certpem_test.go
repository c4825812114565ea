package certpem

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/url"
	"strings"
	"testing"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func block(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func pkcs8(key crypto.Signer) string {
	return block("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key)))
}

func certificate(key crypto.Signer, usages ...x509.ExtKeyUsage) string {
	c := &x509.Certificate{URIs: []*url.URL{must(url.Parse("spiffe://acme.test/bot"))}, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: usages}
	return block("CERTIFICATE", must(x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)))
}

func TestSVID(t *testing.T) {
	r, ec, ed := must(rsa.GenerateKey(rand.Reader, 2048)), must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader)), ed25519.NewKeyFromSeed(make([]byte, 32))
	pkcs1, sec1 := block("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(r)), block("EC PRIVATE KEY", must(x509.MarshalECPrivateKey(ec)))
	both := "Bag Attributes\n" + pkcs1 + certificate(r)
	for name, c := range map[string]struct{ chain, key, refusal string }{
		"PKCS#1":           {certificate(r), pkcs1, ""},
		"PKCS#8":           {certificate(r, x509.ExtKeyUsageClientAuth), pkcs8(r), ""},
		"openssl ecparam":  {certificate(ec), block("EC PARAMETERS", []byte{6, 0}) + sec1, ""},
		"Ed25519":          {certificate(ed, x509.ExtKeyUsageAny), pkcs8(ed), ""},
		"one file":         {both, both, ""},
		"another key":      {certificate(r), sec1, "does not match"},
		"swapped":          {pkcs1, certificate(r), "block CERTIFICATE"},
		"no key":           {certificate(r), certificate(r), "block PRIVATE KEY"},
		"encrypted PKCS#8": {certificate(r), block("ENCRYPTED PRIVATE KEY", []byte{1}), "openssl pkey"},
		"encrypted PKCS#1": {certificate(r), strings.Replace(pkcs1, "\n", "\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,00\n\n", 1), "openssl pkey"},
		"only for servers": {certificate(r, x509.ExtKeyUsageServerAuth), pkcs1, "lacks clientAuth"},
	} {
		if _, err := SVID([]byte(c.chain), []byte(c.key)); (err == nil) != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: got %v, want %q", name, err, c.refusal)
		}
	}
}

func FuzzSVID(f *testing.F) {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	f.Add(certificate(key), pkcs8(key))
	f.Add(certificate(key), block("canary", nil))
	f.Fuzz(func(t *testing.T, chain, key string) {
		if svid, err := SVID([]byte(chain), []byte(key)); (svid == nil) == (err == nil) || strings.Contains(fmt.Sprint(err), "canary") {
			t.Fatal(err)
		}
	})
}
