package issuer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const maxDocument = 1 << 20

// CheckServed looks at the issuer's URL as a cloud would, and says why it would not find the key there.
func (d Documents) CheckServed(ctx context.Context, web *http.Client, k *hexrv1.Key) error {
	var found discovery
	if err := fetch(ctx, web, d.URL+"/"+discoveryPath, &found); err != nil {
		return err
	}
	if found.Issuer != d.URL {
		return fmt.Errorf("%s/%s names a different issuer than the cluster's: export the files again", d.URL, discoveryPath)
	}
	var served keySet
	if err := fetch(ctx, web, found.KeysURL, &served); err != nil {
		return err
	}
	for _, text := range served.Keys {
		if sameKey([]byte(k.GetJwk()), text) {
			return nil
		}
	}
	return fmt.Errorf("signing key %s is not at %s yet: run `hexrd issuer export DIR`, publish the files there, then try again", k.GetId(), found.KeysURL)
}

func sameKey(a, b []byte) bool {
	var one, other struct{ Kid, N, E string }
	return json.Unmarshal(a, &one) == nil && json.Unmarshal(b, &other) == nil && one == other
}

func fetch(ctx context.Context, web *http.Client, url string, into any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return fmt.Errorf("fetch the issuer URL: %w", err)
	}
	resp, err := web.Do(req)
	if err != nil {
		return fmt.Errorf("fetch the issuer URL: %w", err)
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s returned %s: publish the files from `hexrd issuer export DIR` there", url, resp.Status)
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxDocument))
	if err == nil && json.Unmarshal(text, into) != nil {
		err = errors.New("it is not a JSON document")
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", url, err)
	}
	return nil
}
