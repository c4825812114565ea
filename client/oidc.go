package client

import (
	"context"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func (c *Client) auth() hexrv1.AuthClient { return hexrv1.NewAuthClient(anyNode{c}) }

// OIDCIssuers returns the issuers whose tokens the cluster accepts for a login.
func (c *Client) OIDCIssuers(ctx context.Context) ([]*hexrv1.OIDCIssuer, error) {
	resp, err := c.auth().ListOIDCIssuers(ctx, &hexrv1.ListOIDCIssuersRequest{})
	return resp.GetIssuers(), err
}

// RemoveOIDCIssuer removes an issuer, and revokes the SVIDs of its callers.
func (c *Client) RemoveOIDCIssuer(ctx context.Context, name string) error {
	_, err := c.auth().RemoveOIDCIssuer(ctx, &hexrv1.RemoveOIDCIssuerRequest{Name: name})
	return err
}

// SetOIDCKeys gives the cluster the current JSON Web Key Set of one of an issuer's URLs. It needs a keysync identity.
func (c *Client) SetOIDCKeys(ctx context.Context, name, url string, jwks []byte) (changed bool, err error) {
	resp, err := c.auth().SetOIDCKeys(ctx, &hexrv1.SetOIDCKeysRequest{Name: name, Url: url, Jwks: jwks})
	return resp.GetChanged(), err
}
