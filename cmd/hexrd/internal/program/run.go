package program

import "context"

// Wait blocks until ctx ends, or until nothing runs for the program any more. A program with only plain variables needs nothing.
func (a *Access) Wait(ctx context.Context) {
	defer context.AfterFunc(ctx, a.life.end)()
	a.life.tasks.Wait()
}
