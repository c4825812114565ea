package vaultapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/kvdata"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// Request is a parsed request, ready to be served.
type Request struct {
	node   Node
	handle handler
	token  string
	mount  mount
	path   string // of the secret or folder; not validated
	query  query
	body   body
}

// body has the fields of all routes. Others are ignored, since clients send many that mean nothing here.
type body struct {
	data    kvdata.Object // or nil
	Options struct {
		CAS *number `json:"cas"`
	} `json:"options"`
	Versions []number `json:"versions"`

	JWT      *string `json:"jwt"`
	RoleID   string  `json:"role_id"`
	Password string  `json:"password"`

	TTL      duration `json:"ttl"`
	Lease    duration `json:"lease"` // the old name of ttl
	MaxTTL   duration `json:"explicit_max_ttl"`
	Period   duration `json:"period"`
	Policies []string `json:"policies"`
	NumUses  number   `json:"num_uses"`

	Renewable   *flag  `json:"renewable"`
	NoParent    flag   `json:"no_parent"`
	ID          string `json:"id"`
	EntityAlias string `json:"entity_alias"`
}

var (
	errNamespace = refusal.Invalid("hexrd has no namespaces: unset VAULT_NAMESPACE, and name the tenant in the mount")
	errWrapping  = refusal.Invalid("hexrd does not wrap responses: unset VAULT_WRAP_TTL")
	errJSON      = refusal.Invalid("the body must be one JSON object in valid Unicode, without duplicate keys, and less than 100 levels deep")
	errNumber    = refusal.Invalid("cas, versions and num_uses must be whole numbers, and not negative")
	errFlag      = refusal.Invalid("renewable and no_parent must be true or false")
	errDuration  = refusal.Invalid("ttl: use a number of seconds, or a duration of at least a second, such as 10m")
)

// Parse reads a request whose body has arrived. It makes no calls, and its errors never quote the request.
func Parse(n Node, h *http.Request, body []byte) (*Request, error) {
	switch {
	case h.Header.Get("X-Vault-Namespace") != "":
		return nil, errNamespace
	case h.Header.Get("X-Vault-Wrap-Ttl") != "":
		return nil, errWrapping
	case h.Header.Get("X-Vault-Recover-Snapshot-Id") != "":
		return nil, errSnapshot
	}
	r := &Request{node: n, token: TokenOf(h)}
	found, err := r.route(h)
	if err != nil {
		return nil, err
	}
	method := h.Method
	if r.query, err = parseQuery(h.URL.RawQuery, n.State().Level); err != nil {
		return nil, err
	}
	switch {
	case method == http.MethodPut:
		method = http.MethodPost
	case method == methodScan:
		method, r.query.scan = methodList, true
	case method == http.MethodGet && (r.query.list || r.query.scan):
		method = methodList
	}
	if r.handle = found[method]; r.handle == nil {
		return nil, errMethod
	}
	if method == http.MethodDelete && r.query.version != 0 { // ignoring it would remove more than the caller named
		r.handle = noSingleDelete
	}
	return r, r.body.parse(body)
}

func (b *body) parse(text []byte) (err error) {
	if len(text) == 0 {
		return nil
	}
	if b.data, text, err = kvdata.CutData(text); err != nil {
		return errJSON
	}
	var wrongType *json.UnmarshalTypeError
	switch err := json.Unmarshal(text, b); {
	case err == nil, errors.As(err, new(*refusal.Error)):
		return err
	case errors.As(err, &wrongType) && wrongType.Field != "":
		return refusal.Invalid(wrongType.Field + ": wrong type")
	}
	return errJSON
}

// number may also be sent as a string.
type number uint64

func (n *number) UnmarshalJSON(text []byte) error {
	v, err := strconv.ParseUint(scalar(text), 10, 64)
	if err != nil {
		return errNumber
	}
	*n = number(v)
	return nil
}

// flag may also be sent as a string.
type flag bool

func (f *flag) UnmarshalJSON(text []byte) error {
	v, err := strconv.ParseBool(scalar(text))
	if err != nil {
		return errFlag
	}
	*f = flag(v)
	return nil
}

// duration is a number of seconds, or text with a unit.
type duration time.Duration

func (d *duration) UnmarshalJSON(text []byte) error {
	given := cmp.Or(scalar(text), "0")
	if _, err := strconv.Atoi(given); err == nil {
		given += "s"
	}
	v, err := hexrv1.ParseDuration(given)
	if err != nil || v != 0 && v < time.Second {
		return errDuration
	}
	*d = duration(v)
	return nil
}

// scalar returns a JSON number or string without quotes. null is 0.
func scalar(text []byte) string {
	if string(text) == "null" {
		return "0"
	}
	return string(bytes.Trim(text, `"`))
}
