package bucket

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"time"

	"google.golang.org/api/googleapi"

	"github.com/hexrdev/hexrd/internal/sleep"
)

// The clients of AWS and Azure retry every request for a few seconds. By default, Google's retries only the chunks of a large upload.
const (
	googleTries      = 7
	googleFirstPause = 100 * time.Millisecond // at most; it doubles, as it does in Google's client
)

// isTransient reports whether a request failed because of the connection, a rate limit or a server error.
func isTransient(err error) bool {
	if failed, ok := errors.AsType[*googleapi.Error](err); ok {
		return failed.Code == http.StatusRequestTimeout || failed.Code == http.StatusTooManyRequests || failed.Code >= http.StatusInternalServerError
	}
	return errors.As(err, new(*url.Error)) || errors.Is(err, io.ErrUnexpectedEOF)
}

// retryGoogle sends a request up to googleTries times.
func retryGoogle[T any](ctx context.Context, send func(...googleapi.CallOption) (T, error)) (T, error) {
	for tries, pause := 1, googleFirstPause; ; tries, pause = tries+1, 2*pause {
		result, err := send()
		if !isTransient(err) || tries == googleTries || !sleep.For(ctx, rand.N(pause)) {
			return result, err
		}
	}
}

// uploadRetryPolicy decides the retries of one upload. It limits those of the first request, which Google's client would repeat
// forever. The client itself gives up on a later chunk after 32 seconds.
func uploadRetryPolicy() func(error) bool {
	tries, begun := 0, false
	return func(err error) bool {
		tries++
		begun = begun || err == nil
		withinBudget := begun || tries < googleTries
		return withinBudget && isTransient(err)
	}
}
