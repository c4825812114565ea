package hide

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"
	"sync"
)

const (
	// wordEnds surround a link or a token in JSON, XML, a header or prose.
	wordEnds = " \t\r\n\"'<>"
	// maxWord is how much of an unfinished word is kept.
	maxWord = 16 << 10
)

var unescapeAmpersands = strings.NewReplacer(`\u0026`, "&", "&amp;", "&", `\u003d`, "=")

// noteMasked judges a word of a response in which the broker would write stars. The program can do without a mere echo of its
// request, but not without a link or a token that it is to send back.
func (c *call) noteMasked(word string) {
	sent := c.key.needle
	if word = unescape(unescapeAmpersands.Replace(word)); !strings.Contains(word, sent) {
		sent = cmp.Or(c.basicToken(), sent)
	}
	before, after, whole := strings.Cut(word, sent)
	switch ownURL := unescape(strings.TrimSuffix(c.watched.Path+"?"+c.watched.URL.RawQuery, "?")); {
	case !whole:
		c.block("answers with a part or an encoding of it, which the broker would mask")
	case strings.ContainsAny(before+after, "/?&") && (!strings.Contains(ownURL, sent) || !strings.HasSuffix(word, ownURL)):
		c.block("repeats it in a link, such as to a next page, where the broker would mask it")
	default:
		c.echoed = true
	}
}

// maskedWords yields the words of text that differ in masked, which is as long.
func maskedWords(text, masked []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		if bytes.Equal(text, masked) {
			return
		}
		for start, end := 0, 0; start < len(text); start = end + 1 {
			if end = start + bytes.IndexAny(masked[start:], wordEnds); end < start {
				end = len(text)
			}
			if !bytes.Equal(text[start:end], masked[start:end]) && !yield(string(text[start:end])) {
				return
			}
		}
	}
}

// wordBuffer cuts a stream between words. It has a lock because a proxy's copy of an upgraded connection outlasts its handler.
type wordBuffer struct {
	mu   sync.Mutex
	held []byte
}

// add returns the words that p completes. It returns a very long word in overlapping pieces.
func (b *wordBuffer) add(p []byte) []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	text := slices.Concat(b.held, p)
	end := bytes.LastIndexAny(text, wordEnds) + 1
	if b.held = text[end:]; len(b.held) > maxWord {
		b.held, end = text[len(text)-maxWord:], len(text)
	}
	return text[:end]
}

func (b *wordBuffer) rest() []byte { return b.add([]byte(" ")) }
