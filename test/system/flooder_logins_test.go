package system

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"errors"
	"net/http"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/oidctest"
	"github.com/hexrdev/hexrd/internal/unixsocket"
	"github.com/hexrdev/hexrd/server"
)

// floodIssuer has the same URL and key ID at each call, but a new key.
func floodIssuer() oidctest.Issuer {
	issuer := oidctest.New("https://issuer.example", "hexrd://hexr.cloud")
	issuer.Key.KeyID = "k1"
	return issuer
}

func (f *flooded) addIssuer() {
	issuer := floodIssuer()
	add := server.OIDCRequest{Name: "k8s", Kind: "kubernetes", URLs: []string{issuer.URL}}
	if err := unixsocket.Call(f.t.Context(), f.nodes[0].Admin, http.MethodPost, "/oidc", add, nil); err != nil {
		f.t.Fatal(err)
	}
	if _, err := f.dial("/hexr/keysync/s").SetOIDCKeys(f.t.Context(), add.Name, issuer.URL, issuer.JWKS()); err != nil {
		f.t.Fatal(err)
	}
}

// logins sends ID tokens that fail only the most expensive check, that of the signature.
func (f *flooder) logins(ctx context.Context) {
	forger := floodIssuer()
	csr, err1 := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, forger.Key.Key)
	body, err2 := json.Marshal(&hexrv1.LoginRequest{Token: forger.Token(oidctest.ServiceAccount("acme", "bot")), Csr: csr})
	if err := errors.Join(err1, err2); err != nil {
		panic(err)
	}
	f.asStranger(ctx, http.MethodPost, "/v1/login", http.Header{"Content-Type": {"application/json"}}, body)
}
