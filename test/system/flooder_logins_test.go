package system

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"net/http"

	"google.golang.org/grpc"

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

// forgedLogin has an ID token that fails only the most expensive check, that of the signature.
func forgedLogin() *hexrv1.LoginRequest {
	forger := floodIssuer()
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, forger.Key.Key)
	if err != nil {
		panic(err)
	}
	return &hexrv1.LoginRequest{Token: forger.Token(oidctest.ServiceAccount("acme", "bot")), Csr: csr}
}

func (f *flooder) logins(ctx context.Context) {
	body, err := json.Marshal(forgedLogin())
	if err != nil {
		panic(err)
	}
	f.asStranger(ctx, http.Header{"Content-Type": {"application/json"}}, "POST login "+string(body))
}

func (f *flooder) vaultLogins(ctx context.Context) {
	f.asStranger(ctx, http.Header{}, `POST auth/jwt/login {"jwt":"`+forgedLogin().GetToken()+`"}`)
}

func (f *flooder) grpcLogins(ctx context.Context) {
	login := forgedLogin()
	f.tls.Certificates = nil
	f.calls(ctx, func(ctx context.Context, c *grpc.ClientConn) error {
		_, err := hexrv1.NewAuthClient(c).Login(ctx, login)
		return err
	})
}
