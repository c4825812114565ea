package api

import (
	"encoding/base64"

	"github.com/hexrdev/hexrd/seal"
)

const (
	defaultPageSize = 100
	maxPageSize     = 1000
)

func pageSize(asked uint32) int {
	if asked == 0 {
		return defaultPageSize
	}
	return int(min(asked, maxPageSize))
}

// pageTokens makes and reads the tokens with which a caller gets the next page of a query. They are
// sealed, since they hold a path, and open only for the same caller and query.
type pageTokens struct {
	keys  *seal.Keyring
	query string // with the caller
}

// seal returns the token of the page that begins at next; none if there is no next page.
func (p pageTokens) seal(next string) (string, error) {
	if next == "" {
		return "", nil
	}
	sealed, err := p.keys.SealRow([]byte("page token\x00"+p.query), []byte(next))
	return base64.RawURLEncoding.EncodeToString(sealed), err
}

// open returns where the token's page begins; "" without a token.
func (p pageTokens) open(token string) (string, error) {
	if token == "" {
		return "", nil
	}
	sealed, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil {
		return "", errPageToken
	}
	next, err := p.keys.OpenRow([]byte("page token\x00"+p.query), sealed)
	if err != nil {
		return "", errPageToken
	}
	return string(next), nil
}

var errPageToken = invalid("invalid page_token or cursor: use the one from the previous page, with the same request")
