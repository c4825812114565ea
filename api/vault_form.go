package api

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"slices"
	"unicode"
	"unicode/utf8"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// valueOfPut returns the bytes that a put stores, and their form.
func (v *vaultService) valueOfPut(c *call, req *hexrv1.PutRequest) (seal.Plaintext, fsmpb.Form, error) {
	value, exchanged := seal.NewPlaintext(req.GetValue()), req.GetBinding().GetExchange() != nil
	if exchanged {
		value = seal.NewPlaintext(req.GetExchangeSecret())
	}
	switch {
	case exchanged && len(req.GetValue()) > 0:
		return value, 0, invalid("value: with binding.exchange, send the secret as exchange_secret instead")
	case !exchanged && len(req.GetExchangeSecret()) > 0:
		return value, 0, invalid("exchange_secret: it needs binding.exchange in the same request")
	case req.GetObject() && !isJSONObject(value.Reveal()):
		return value, 0, invalid("object: the value is not a JSON object")
	case req.GetObject():
		return value, fsmpb.Form_FORM_OBJECT, nil
	case exchanged, slices.ContainsFunc(req.GetBinding().GetTargets(), isPostgres): // these need feature level 1 anyway
		return value, formOf(value), nil
	}
	return value, v.formForAnyBinding(c, value), nil
}

func isPostgres(t *hexrv1.Target) bool { return t.GetPlace() == hexrv1.Place_POSTGRES }

// formForAnyBinding is formOf for a write that may inherit a binding. Only provisioners write brokered secrets, and feature level 0
// has no forms.
func (v *vaultService) formForAnyBinding(c *call, value seal.Plaintext) fsmpb.Form {
	if c.caller.Class != fsm.ClassProvisioner || v.replica.state().Level < 1 {
		return fsmpb.Form_FORM_OTHER
	}
	return formOf(value)
}

// formOf classifies a value, so that the log can refuse a value that does not fit its binding.
func formOf(value seal.Plaintext) fsmpb.Form {
	switch {
	case isOAuthGrant(value.Reveal()):
		return fsmpb.Form_FORM_OAUTH_GRANT
	case isPrivateKey(value.Reveal()):
		return fsmpb.Form_FORM_PRIVATE_KEY
	case !sendable(value) && isPassword(value.Reveal()):
		return fsmpb.Form_FORM_PASSWORD
	}
	return fsmpb.Form_FORM_OTHER
}

func isOAuthGrant(value []byte) bool {
	var grant struct {
		Token json.RawMessage `json:"refresh_token"` // unlike a string, it can be wiped
	}
	err := json.Unmarshal(value, &grant)
	defer clear(grant.Token)
	return err == nil && len(grant.Token) > len(`""`) && grant.Token[0] == '"'
}

func isPrivateKey(value []byte) bool {
	block, _ := pem.Decode(value)
	if block == nil {
		return false
	}
	clear(block.Bytes)
	return block.Type == "RSA PRIVATE KEY" || block.Type == "PRIVATE KEY"
}

func isPassword(value []byte) bool {
	return len(value) > 0 && len(value) <= 8<<10 && !bytes.ContainsFunc(value, unicode.IsControl) && !bytes.Contains(value, []byte(hexrv1.PlaceholderMark))
}

func isJSONObject(value []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(value), []byte("{")) && utf8.Valid(value) && json.Valid(value)
}
