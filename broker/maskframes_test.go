package broker

import (
	"bytes"
	"encoding/binary"
	"io"
	"net/http"
	"testing"
	"testing/iotest"
)

// FuzzFrames: however a frame is split, the program gets all of it, masked, without waiting for more of the body.
func FuzzFrames(f *testing.F) {
	f.Add([]byte("word"), []byte(""), uint8(0), true)
	f.Add([]byte(""), []byte("\x00\x00\x00\x00\x00word"), uint8(6), true)
	f.Add([]byte("word"), []byte("checksum"), uint8(2), false)
	f.Fuzz(func(t *testing.T, before, after []byte, split uint8, overGRPC bool) {
		payload := bytes.Join([][]byte{before, after}, []byte(realKey))
		kind, prefix := "application/grpc+proto", binary.BigEndian.AppendUint32([]byte{0}, uint32(len(payload)))
		if !overGRPC {
			kind, prefix = "application/vnd.amazon.eventstream", binary.BigEndian.AppendUint32(nil, uint32(4+len(payload)))
		}
		sent := bytes.Repeat(append(prefix, payload...), 2)
		var reads []io.Reader
		for rest := bytes.NewBuffer(sent); rest.Len() > 0; {
			reads = append(reads, bytes.NewReader(rest.Next(1+int(split))))
		}
		body := io.MultiReader(append(reads, iotest.ErrReader(iotest.ErrTimeout))...)
		resp := &http.Response{Header: http.Header{"Content-Type": {kind}}, Body: io.NopCloser(body)}
		m, want := newMask([]byte(realKey)), bytes.Clone(sent)
		m.hide(want, sent)
		if got, _ := io.ReadAll(m.body(resp)); !bytes.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
