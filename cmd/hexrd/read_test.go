package main

import (
	"errors"
	"testing"

	"github.com/hexrdev/hexrd/client"
)

func TestPickField(t *testing.T) {
	const text = `{"id":12345678901234567890,"tags":["<a>"],"user":"bot"}`
	for _, c := range []struct {
		object      bool
		field, want string // an empty want: not found
	}{
		{true, "user", "bot"}, {true, "id", "12345678901234567890"}, {true, "tags", `["<a>"]`}, {true, "value", ""}, {true, "", ""},
		{false, "value", text}, {false, "user", ""},
	} {
		got, err := pickField(client.Secret{Value: client.NewValue([]byte(text)), Object: c.object}, c.field)
		if got.Text() != c.want || errors.Is(err, client.ErrNotFound) != (c.want == "") {
			t.Errorf("%+v: got %q, %v", c, got.Text(), err)
		}
	}
}
