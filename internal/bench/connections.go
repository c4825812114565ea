package bench

import (
	"errors"
	"io"
)

// Connections are the clients of a load: one for each pair of identity and address that a worker has. The loads on
// hexrd and on what it is compared with all use them, so that they have equally many.
type Connections[C io.Closer] struct {
	OfWorker []C

	made map[pair]C
}

type pair struct {
	identity int
	addr     string
}

// Connect assigns identities and addresses to the workers round robin, and dials each pair once.
func Connect[C io.Closer](workers, identities int, addrs []string, dial func(identity int, addr string) (C, error)) (*Connections[C], error) {
	c := &Connections[C]{made: map[pair]C{}}
	for w := range workers {
		p := pair{w % identities, addrs[w%len(addrs)]}
		if _, ok := c.made[p]; !ok {
			conn, err := dial(p.identity, p.addr)
			if err != nil {
				return nil, errors.Join(err, c.Close())
			}
			c.made[p] = conn
		}
		c.OfWorker = append(c.OfWorker, c.made[p])
	}
	return c, nil
}

// Close closes all clients.
func (c *Connections[C]) Close() error {
	var errs []error
	for _, conn := range c.made {
		errs = append(errs, conn.Close())
	}
	return errors.Join(errs...)
}
