package seal

import (
	"bytes"
	"encoding/base64"
	"testing"
)

// TestKeyFileFromAnEditor: an operator who pastes the key back from a password manager can unseal the node.
func TestKeyFileFromAnEditor(t *testing.T) {
	want := bytes.Repeat([]byte{7}, wrapperKeySize)
	got, err := parseWrapperKey([]byte("\ufeff" + wrapperPrefix + base64.StdEncoding.EncodeToString(want) + " \r\n\r\n"))
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %x, %v", got, err)
	}
}
