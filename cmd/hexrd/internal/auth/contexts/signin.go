package contexts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/consent"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

// refreshMargin leaves an ID token enough time for a login that has to wait for an election.
const refreshMargin = time.Minute

// SignIn is what `hexrd login` stores.
type SignIn struct {
	Person   string   `json:"person"`
	Provider string   `json:"provider"`
	Classes  []string `json:"classes"` // as the cluster last reported them
	consent.Session
}

// Identify logs in, and records who the cluster says the person is. It returns the members' addresses.
func (s *SignIn) Identify(ctx context.Context, cfg client.Config) (members []string, _ error) {
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return nil, err
	}
	svid, _, err := c.SVID()
	if err == nil {
		person, _, _ := oidcid.ParsePerson(svid.ID.String())
		s.Person, s.Provider, s.Classes = person.String(), person.Issuer, c.Classes()
	}
	return c.MemberAddrs(), errors.Join(err, c.Close())
}

// Current asks the cluster for its members and for the classes of the person who is signed in, and stores them.
func (c Context) Current(ctx context.Context, flags client.Config) (Context, error) {
	var current SignIn
	members, err := current.Identify(ctx, c.Client(flags, Identity{}))
	if len(flags.Addrs) > 0 { // that may be another cluster, such as a restored copy
		members = c.Members
	}
	sameClasses := slices.Equal(current.Classes, c.SignIn.Classes)
	if err != nil || sameClasses && slices.Equal(members, c.Members) {
		return c, err
	}
	updated, err := Update(ctx, c.Name, func(stored *Context) error {
		if stored.SignIn == nil {
			return c.SignedOut()
		}
		if stored.SignIn.Classes = current.Classes; slices.Equal(stored.Addrs, c.Addrs) {
			stored.Members = members
		}
		return nil
	})
	if err != nil && sameClasses { // the command needs no members, so it still works in a read-only home
		return c, nil
	}
	return updated, err
}

// SignedOut returns the error for a context without a sign-in.
func (c Context) SignedOut() error { return c.needsLogin("you are not signed in") }

func (c Context) needsLogin(why string) error {
	return &client.Error{Code: codes.Unauthenticated, Message: fmt.Sprintf("%s: run `hexrd login %s`", why, c.Name)}
}

func (s *SignIn) isFresh() bool { return s != nil && time.Until(s.ExpiresAt) > refreshMargin }

// idToken reads the context again for each login, so a running console sees a logout or a new sign-in.
func (c Context) idToken(ctx context.Context) (string, error) {
	c, err := Load(c.Name)
	if err == nil && !c.SignIn.isFresh() {
		// Under the lock, because a provider that sees a refresh token twice may revoke the sign-in.
		c, err = Update(ctx, c.Name, func(c *Context) error { return c.refresh(ctx) })
	}
	if err != nil {
		return "", err
	}
	return c.SignIn.IDToken, nil
}

func (c *Context) refresh(ctx context.Context) error {
	if c.SignIn == nil {
		return c.SignedOut()
	}
	if c.SignIn.isFresh() { // another command was first
		return nil
	}
	switch err := c.SignIn.Refresh(ctx); {
	case errors.Is(err, consent.ErrSessionEnded):
		return c.needsLogin(err.Error())
	case err != nil:
		return &client.Error{Code: codes.Unavailable, Message: "refresh the sign-in: " + err.Error()}
	}
	return nil
}
