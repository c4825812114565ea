package hide

import (
	"bufio"
	"compress/gzip"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

const (
	chunkSize     = 64 << 10
	maxScanned    = 256 << 20 // decoded bytes of one body or WebSocket
	maxFieldName  = 64
	maxZstdWindow = 64 << 20
	// webSocket is the encoding of what a client sends after an upgrade.
	webSocket = "websocket"
)

var errUnscanned = errors.New("the stream is too long, or has an unknown encoding")

// scan reads an encoded stream, and calls found for the keys in it, possibly several times.
func scan(r io.Reader, encoding string, keys []*key, found func(k *key, credential bool)) error {
	decoded, err := decode(r, encoding)
	if err != nil {
		return err
	}
	defer func() { _ = decoded.Close() }()
	overlap := 0
	for _, k := range keys {
		overlap = max(overlap, maxFieldName+len("%00")*len(k.needle))
	}
	window := ""
	for range maxScanned / chunkSize {
		chunk, err := io.ReadAll(io.LimitReader(decoded, chunkSize))
		window = window[max(0, len(window)-overlap):] + string(chunk)
		plain := unescape(window)
		for _, k := range keys {
			if strings.Contains(window, k.needle) || strings.Contains(plain, k.needle) {
				found(k, isCredential(plain, k.needle))
			}
		}
		if err != nil || len(chunk) < chunkSize {
			return err
		}
	}
	return errUnscanned
}

// credentialField matches the start of any field of a form, or of one named like a credential in JSON, XML or a multipart body.
var credentialField = lazyregexp.New(`(?i)((^|&)[\w.\[\]-]+=|(key|token|secret|pass|auth|cred|app_?id)\w*(\\?"?\s*:\s*\\?"|>|"\r\n\r\n))(\w+ )?$`)

// isCredential reports whether a body has a key as the value of a field, and not only in text such as a crash report.
func isCredential(body, needle string) bool {
	for {
		before, after, found := strings.Cut(body, needle)
		if !found || credentialField.MatchString(before[max(0, len(before)-maxFieldName):]) {
			return found
		}
		body = after
	}
}

func decode(r io.Reader, encoding string) (io.ReadCloser, error) {
	switch strings.ToLower(encoding) {
	case "", "identity", "utf-8":
		return io.NopCloser(r), nil
	case "gzip":
		return gzip.NewReader(r)
	case "deflate":
		return zlib.NewReader(r)
	case "zstd":
		d, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxZstdWindow))
		if err != nil {
			return nil, err
		}
		return d.IOReadCloser(), nil
	case webSocket:
		return io.NopCloser(&frames{r: bufio.NewReader(r)}), nil
	}
	return nil, errUnscanned
}

// frames reads the payloads of a WebSocket client's data frames as one stream (RFC 6455, section 5.2).
type frames struct {
	r        *bufio.Reader
	mask     [4]byte
	at, size uint64 // in the current payload
}

func (f *frames) Read(p []byte) (int, error) {
	for f.at == f.size {
		if err := f.next(); err != nil {
			return 0, err
		}
	}
	n, err := f.r.Read(p[:min(uint64(len(p)), f.size-f.at)])
	for i := range n {
		p[i] ^= f.mask[f.at%4]
		f.at++
	}
	return n, err
}

// next reads a frame's header. It skips the payload of a control frame, which may come between the fragments of a message.
func (f *frames) next() error {
	const extensionBits, controlBit, maskBit = 0x70, 0x08, 0x80
	var head [2]byte
	if _, err := io.ReadFull(f.r, head[:]); err != nil {
		return err
	}
	if head[0]&extensionBits != 0 || head[1]&maskBit == 0 {
		return errUnscanned
	}
	rest := [12]byte{7: head[1] &^ maskBit} // the size in eight bytes, and the mask
	from := 8
	switch rest[7] {
	case 126:
		from = 6
	case 127:
		from = 0
	}
	_, err := io.ReadFull(f.r, rest[from:])
	f.at, f.size, f.mask = 0, binary.BigEndian.Uint64(rest[:8]), [4]byte(rest[8:])
	if err == nil && head[0]&controlBit != 0 {
		f.at = f.size
		_, err = f.r.Discard(int(min(f.size, math.MaxInt8)))
	}
	return err
}
