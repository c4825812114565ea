package oidc

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"maps"
	"math/big"
	"testing"

	"google.golang.org/protobuf/proto"
)

func TestParseKeysReadsIrregularKeys(t *testing.T) {
	key, serial := newIssuer().Key, []byte("\x01serial")
	template := &x509.Certificate{SerialNumber: new(big.Int).SetBytes(serial)}
	negative := must(x509.CreateCertificate(rand.Reader, template, template, key.Public().Key, key.Key))
	negative[bytes.Index(negative, serial)] |= 0x80
	var plain set
	if err := json.Unmarshal(must(json.Marshal(key.Public())), &plain); err != nil {
		t.Fatal(err)
	}
	want := must(ParseKeys(must(json.Marshal(set{"keys": []set{plain}}))))[0]
	for field, value := range (set{"x5c": [][]byte{negative}, "x5t": "AB:CD", "x5t#S256": "a+b=", "x5u": ":", "x": plain["x"].(string) + "="}) {
		irregular := maps.Clone(plain)
		irregular[field] = value
		if got, err := ParseKeys(must(json.Marshal(set{"keys": []set{irregular}}))); err != nil || !proto.Equal(got[0], want) {
			t.Errorf("%s: got %v, %v", field, got, err)
		}
	}
}
