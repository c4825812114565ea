package broker

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
)

// byteRange is the part of a response that a program asked for. The service never sees it, because an agent could fetch an echoed
// key in pieces too short for the mask. Instead the broker masks the response from its start, and cuts the range out of the result.
type byteRange struct {
	first, last int64       // inclusive; a negative first counts from the end
	ifRange     string      // the range applies only to a response with this ETag or Last-Modified
	buffer      rangeBuffer // for a response without Content-Length
}

// maxMeasured is how much of a response without Content-Length the broker reads to learn its size.
const maxMeasured = 8 << 20

var (
	rangeSyntax = regexp.MustCompile(`^(?i:bytes)= *(\d*)-(\d*)$`)

	errRange = &client.Error{Code: codes.InvalidArgument, Reason: "RANGE",
		Message: "the Range header must be a single byte range, such as bytes=0-499, bytes=500- or bytes=-500"}
	errUnmeasured = &client.Error{Code: codes.InvalidArgument, Reason: "RANGE",
		Message: "cannot serve a range of a response that exceeds 8 MiB and has no Content-Length: request it without Range"}
)

// parseRange returns nil if the request is for the whole response. HTTP defines ranges only for GET.
func parseRange(r *http.Request) (*byteRange, error) {
	asked := cmp.Or(r.Header.Get("X-Ms-Range"), strings.Join(r.Header.Values("Range"), ","), r.Header.Get("Request-Range"))
	if asked == "" || r.Method != http.MethodGet {
		return nil, nil
	}
	ends := rangeSyntax.FindStringSubmatch(asked)
	if ends == nil {
		return nil, errRange
	}
	first, _ := strconv.ParseInt(ends[1], 10, 64) // 0 if empty, MaxInt64 if too large
	last, _ := strconv.ParseInt(ends[2], 10, 64)
	switch {
	case ends[1] == "" && last == 0, ends[2] != "" && last < first:
		return nil, errRange
	case ends[1] == "":
		first, last = -last, math.MaxInt64
	case ends[2] == "":
		last = math.MaxInt64
	}
	return &byteRange{first: first, last: last, ifRange: r.Header.Get("If-Range")}, nil
}

// appliesTo reports whether the program expects only a part of this response.
func (b *byteRange) appliesTo(resp *http.Response) bool {
	switch {
	case b == nil, resp.StatusCode != http.StatusOK, strings.HasPrefix(b.ifRange, "W/"):
		return false
	case b.first == 0 && b.last == math.MaxInt64 && resp.ContentLength < 0: // all of a stream
		return false
	}
	return b.ifRange == "" || b.ifRange == resp.Header.Get("Etag") || b.ifRange == resp.Header.Get("Last-Modified")
}

// cut reduces a masked response to the range. The mask preserves lengths, so the offsets are the service's own.
func (b *byteRange) cut(resp *http.Response) error {
	if !b.appliesTo(resp) {
		return nil
	}
	body, offset, size, err := b.measure(resp)
	if err != nil {
		return err
	}
	first, last := b.first, min(b.last, size-1)
	if first < 0 {
		first = max(0, size+first)
	}
	if first > last {
		resp.StatusCode, resp.ContentLength = http.StatusRequestedRangeNotSatisfiable, 0
		resp.Header.Set("Content-Range", fmt.Sprintf("bytes */%d", size))
	} else {
		if _, err := io.CopyN(io.Discard, body, first-offset); err != nil {
			return err
		}
		resp.StatusCode, resp.ContentLength = http.StatusPartialContent, last-first+1
		resp.Header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", first, last, size))
	}
	resp.Header.Set("Content-Length", strconv.FormatInt(resp.ContentLength, 10))
	resp.Header.Del("Content-Md5") // these describe the whole body
	resp.Header.Del("Content-Digest")
	resp.Trailer = nil
	resp.Body = struct {
		io.Reader
		io.Closer
	}{io.LimitReader(body, resp.ContentLength), resp.Body}
	return nil
}

// measure returns a response's size, and its body from an offset at or before the range. To learn the size it may have to read
// the whole response, of which it buffers only what can be in the range.
func (b *byteRange) measure(resp *http.Response) (body io.Reader, offset, size int64, err error) {
	if resp.ContentLength >= 0 {
		return resp.Body, 0, resp.ContentLength, nil
	}
	offset = min(max(b.first, 0), maxMeasured)
	for _, piece := range []struct {
		to  io.Writer
		end int64
	}{{io.Discard, offset}, {&b.buffer, min(b.last, maxMeasured-1) + 1}, {io.Discard, maxMeasured + 1}} {
		n, err := io.Copy(piece.to, io.LimitReader(resp.Body, piece.end-size))
		if size += n; err != nil || size < piece.end {
			return &b.buffer.blocks, offset, size, err
		}
	}
	return nil, 0, 0, errUnmeasured
}
