package cluster

import (
	"context"
	"sync"
	"time"
)

// answerTimeout is how long AskAll waits for the slowest member.
const answerTimeout = 2 * time.Second

// Answer is what one member answered.
type Answer[M, R any] struct {
	Member M
	Value  R
	Err    error
}

// AskAll asks every member at the same time. It returns an answer for each, in the same
// order; a member that does not answer within two seconds has an error there.
func AskAll[M, R any](ctx context.Context, members []M, ask func(context.Context, M) (R, error)) []Answer[M, R] {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	answers := make([]Answer[M, R], len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		wg.Go(func() {
			value, err := ask(ctx, m)
			answers[i] = Answer[M, R]{m, value, err}
		})
	}
	wg.Wait()
	return answers
}
