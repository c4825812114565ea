package kvdata

import (
	"bytes"
	"reflect"
	"testing"
)

var cases = []struct {
	data, value string
	object      bool
}{
	{`{"value": "one\n"}`, "one\n", false},
	{`{"value": ""}`, "", false},
	{`{"value": "{\"a\": 1}"}`, `{"a": 1}`, false},
	{`{"value_base64": "/wA="}`, "\xff\x00", false},
	{`{"value_base64": "/wA=\n"}`, `{"value_base64":"/wA=\n"}`, true},
	{`{"value_base64": "b25l"}`, `{"value_base64":"b25l"}`, true},
	{`{"value": 1.50}`, `{"value":1.50}`, true},
	{`{"value": "<&>", "a": {"z": 12345678901234567890, "b": null}}`, `{"a":{"b":null,"z":12345678901234567890},"value":"<&>"}`, true},
	{`{}`, `{}`, true},
}

func TestValue(t *testing.T) {
	for _, c := range cases {
		d, _ := FromValue([]byte(c.data), true)
		if value, object, err := d.Value(); err != nil || string(value) != c.value || object != c.object {
			t.Errorf("%s: got %q, %t, %v", c.data, value, object, err)
		}
	}
	for _, bad := range []string{``, `null`, `[]`, `"a"`, `{} {}`, "{\"a\": \"\xff\"}"} {
		if _, err := FromValue([]byte(bad), true); err == nil {
			t.Errorf("%q was accepted as an object", bad)
		}
	}
}

func FuzzRoundTrip(f *testing.F) {
	for _, c := range cases {
		f.Add([]byte(c.data))
		f.Add([]byte(c.value))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		d, _ := FromValue(input, false)
		if value, object, err := d.Value(); err != nil || object || !bytes.Equal(value, input) {
			t.Fatalf("the bytes came back as %q, %t, %v", value, object, err)
		}
		d, err := FromValue(input, true)
		if err != nil {
			return
		}
		value, object, _ := d.Value()
		if back, err := FromValue(value, object); err != nil || !reflect.DeepEqual(back, d) {
			t.Fatalf("the data came back as %v, %v", back, err)
		}
	})
}
