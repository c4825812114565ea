package api

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"unicode/utf8"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// formForAnyBinding is formOf for a write that may inherit an exchange. Only provisioners write brokered secrets, and feature level 0
// has neither exchanges nor forms.
func (v *vaultService) formForAnyBinding(c *call, value seal.Plaintext) fsmpb.Form {
	if c.caller.Class != fsm.ClassProvisioner || v.replica.state().Level < 1 {
		return fsmpb.Form_FORM_OTHER
	}
	return formOf(value)
}

// formOf recognises the secrets of exchanges, so that the log can refuse a value that does not fit its binding.
func formOf(value seal.Plaintext) fsmpb.Form {
	switch {
	case isOAuthGrant(value.Reveal()):
		return fsmpb.Form_FORM_OAUTH_GRANT
	case isPrivateKey(value.Reveal()):
		return fsmpb.Form_FORM_PRIVATE_KEY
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

func isJSONObject(value []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(value), []byte("{")) && utf8.Valid(value) && json.Valid(value)
}
