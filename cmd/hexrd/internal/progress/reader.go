package progress

import "io"

const mebibyte = 1 << 20

// Reader returns a reader that shows how much of in has been read. size is the total in bytes; it is unknown unless it is positive.
func (l *Line) Reader(in io.Reader, label string, size int64) io.Reader {
	return &reader{line: l, in: in, label: label, size: size}
}

type reader struct {
	line       *Line
	in         io.Reader
	label      string
	done, size int64
}

func (r *reader) Read(p []byte) (int, error) {
	n, err := r.in.Read(p)
	r.done += int64(n)
	if done := float64(r.done) / mebibyte; r.size > 0 {
		r.line.Showf("%s: %.1f of %.1f MiB", r.label, done, float64(r.size)/mebibyte)
	} else {
		r.line.Showf("%s: %.1f MiB", r.label, done)
	}
	return n, err
}
