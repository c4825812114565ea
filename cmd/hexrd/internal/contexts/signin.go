package contexts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/consent"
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

// Identify logs in, and records who the cluster says the person is.
func (s *SignIn) Identify(ctx context.Context, cfg client.Config) error {
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return err
	}
	svid, _, err := c.SVID()
	if err == nil {
		person, _, _ := oidcid.ParsePerson(svid.ID.String())
		s.Person, s.Provider, s.Classes = person.String(), person.Issuer, c.Classes()
	}
	return errors.Join(err, c.Close())
}

// WithCurrentClasses asks the cluster for the classes of the person who is signed in, and stores them.
func (c Context) WithCurrentClasses(ctx context.Context, flags client.Config) (Context, error) {
	var current SignIn
	if err := current.Identify(ctx, c.Client(flags, Identity{})); err != nil || slices.Equal(current.Classes, c.SignIn.Classes) {
		return c, err
	}
	return Update(ctx, c.Name, func(c *Context) error {
		if c.SignIn == nil {
			return c.SignedOut()
		}
		c.SignIn.Classes = current.Classes
		return nil
	})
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
