package api

import "sync"

// maxReusedBuffer keeps one large response from holding memory while small ones follow.
const maxReusedBuffer = 16 << 10

// responseBuffers lends out empty buffers for encoding responses. It is safe for concurrent use.
type responseBuffers struct{ pool sync.Pool }

func (r *responseBuffers) get() *[]byte {
	if buffer, ok := r.pool.Get().(*[]byte); ok {
		return buffer
	}
	return new([]byte)
}

// put wipes the buffer, since it may hold a value.
func (r *responseBuffers) put(buffer *[]byte) {
	clear(*buffer)
	if *buffer = (*buffer)[:0]; cap(*buffer) <= maxReusedBuffer {
		r.pool.Put(buffer)
	}
}
