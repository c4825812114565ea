package postgres

import (
	"bytes"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

func TestMessageBoundariesInAnyChunks(t *testing.T) {
	var stream bytes.Buffer
	ends := map[int]bool{}
	for _, m := range []pgproto3.Message{&pgproto3.ParseComplete{}, &pgproto3.CopyData{Data: make([]byte, 300)}, &pgproto3.CopyDone{}, &pgproto3.ReadyForQuery{}} {
		if err := send(&stream, m); err != nil {
			t.Fatal(err)
		}
		ends[stream.Len()] = true
	}
	for size := 1; size <= stream.Len(); size++ {
		var got bytes.Buffer
		w := &messageWriter{to: &got}
		for chunk := range slices.Chunk(stream.Bytes(), size) {
			if _, err := w.Write(chunk); err != nil || w.atBoundary() != ends[got.Len()] {
				t.Fatalf("in chunks of %d, at byte %d: boundary %t, %v", size, got.Len(), w.atBoundary(), err)
			}
		}
	}
}
