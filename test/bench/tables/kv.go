package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
)

const kvSecrets = 256

// kvClient calls Vault's HTTP API at one node of Vault or of hexrd. It neither retries nor follows a standby's redirect.
type kvClient struct {
	transport   *http.Transport
	addr, token string
}

// object is a request's JSON body.
type object map[string]any

// call decodes the response into answer, unless that is nil.
func (c kvClient) call(ctx context.Context, method, path string, body object, answer any) (err error) {
	var sent []byte
	if body != nil {
		if sent, err = json.Marshal(body); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, "https://"+c.addr+"/v1/"+path, bytes.NewReader(sent))
	if err != nil {
		return err
	}
	if c.token != "" {
		req.Header.Set("X-Vault-Token", c.token)
	}
	resp, err := c.transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	received, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s: %s", method, req.URL, resp.Status, received)
	}
	if err != nil || answer == nil {
		return err
	}
	return json.Unmarshal(received, answer)
}

// newToken calls a route that issues a token.
func (c kvClient) newToken(ctx context.Context, path string, body object) (string, error) {
	var answer struct {
		Auth struct {
			Token string `json:"client_token"`
		}
	}
	err := c.call(ctx, http.MethodPost, path, body, &answer)
	return answer.Auth.Token, err
}

func kvPath(secret int) string { return fmt.Sprint("secret/data/bench/", secret) }

func (c kvClient) get(ctx context.Context, secret int) error {
	var answer struct {
		Data struct{ Data struct{ Value string } }
	}
	err := c.call(ctx, http.MethodGet, kvPath(secret), nil, &answer)
	if err == nil && answer.Data.Data.Value != string(payload) {
		return errors.New("a get returned the wrong value")
	}
	return err
}

func (c kvClient) put(ctx context.Context, secret int) error {
	var answer struct{ Data struct{ Version int } }
	err := c.call(ctx, http.MethodPost, kvPath(secret), object{"data": object{"value": string(payload)}}, &answer)
	if err == nil && answer.Data.Version == 0 {
		return errors.New("a put returned no version")
	}
	return err
}

// fill writes every secret, and reads it back.
func (c kvClient) fill(ctx context.Context) error {
	for secret := range kvSecrets {
		if err := errors.Join(c.put(ctx, secret), c.get(ctx, secret)); err != nil {
			return err
		}
	}
	return nil
}
