package ui

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"google.golang.org/protobuf/types/known/timestamppb"
)

const randomLength = 32

var errChanged = errors.New("the secret has changed since that page was loaded, so the console did nothing. This page shows the secret as it is now")

func secretPage(path, scope string) string {
	return "secret?" + url.Values{"path": {path}, "scope": {scope}}.Encode()
}

func fromSecret(f form) string { return secretPage(f.Get("path"), f.Get("scope")) }

// changeSecret changes a secret, if that still has the version that the page showed. A value goes one way: no page ever shows one.
func (s *Server) changeSecret(ctx context.Context, f form) (page, done string, err error) {
	v := s.current().onSecrets()
	info, err := v.client.Describe(ctx, f.Get("path"), f.Get("scope"))
	if err != nil {
		return "", "", err
	}
	if f.Get("current") != strconv.FormatUint(info.GetVersion(), 10) {
		return "", "", errChanged
	}
	line := s.lineFor(info)
	if err := line.refusal(info.GetPath()); err != nil && f.name != "delete" {
		return "", "", err
	}
	switch f.name {
	case "rotate", "random":
		done, err = v.rotate(ctx, info, f)
	case "rollback":
		done, err = v.rollback(ctx, info, f)
	case "delete":
		done = "Deleted. Agents can't use it any more."
		if line != nil {
			done = fmt.Sprintf("Deleted the stored secret. The program can still get the value in %s.", line.At)
		}
		_, err = v.client.Delete(ctx, info.GetPath(), info.GetScope())
	case "undelete":
		done = "Restored."
		_, err = v.recorder.Undelete(ctx, v.client, info.GetPath(), info.GetScope())
	default:
		err = errNoForm
	}
	return fromSecret(f), done, err
}

// rotate replaces a value. The cluster's rotation cannot set an expiry, so a put stores a value that needs one.
func (v *viewer) rotate(ctx context.Context, old *hexrv1.SecretInfo, f form) (done string, err error) {
	lifetime, err := v.lifetimeAfter(ctx, old, f)
	if err != nil {
		return "", err
	}
	value, err := v.nextValue(ctx, old, f)
	if err != nil {
		return "", err
	}
	previousUntil := old.GetExpiresAt()
	if lifetime > 0 {
		o := client.PutOptions{Scope: old.GetScope(), Expected: new(old.GetVersion()), Metadata: old.GetMetadata(), ExpiresIn: lifetime}
		_, err = v.put(ctx, old.GetPath(), value, o)
	} else {
		var rotated client.Rotated
		rotated, err = v.recorder.Rotate(ctx, v.client, old.GetPath(), client.RotateOptions{Scope: old.GetScope(), Value: value})
		previousUntil = timestamppb.New(rotated.PreviousUntil)
	}
	if previousUntil == nil {
		return "Rotated.", blame(err)
	}
	return "Rotated. The previous version is kept until " + date(previousUntil) + ".", blame(err)
}

// lifetimeAfter returns how long the version after old lives, or 0 if it never expires. An empty field keeps the time of old's expiry.
func (v *viewer) lifetimeAfter(ctx context.Context, old *hexrv1.SecretInfo, f form) (time.Duration, error) {
	if f.text("expires") != "" || old.GetExpiresAt() == nil {
		return lifetimeOf(f)
	}
	status, err := v.client.Status(ctx) // this machine's clock may differ from the cluster's
	return max(time.Second, old.GetExpiresAt().AsTime().Sub(status.GetTime().AsTime())), err
}

func (v *viewer) nextValue(ctx context.Context, old *hexrv1.SecretInfo, f form) ([]byte, error) {
	if f.name != "random" {
		return valueOf(f, old.GetBinding())
	}
	generate, err := calls.UnlessFields(ctx, v.client, old, "", client.Password(randomLength, ""))
	if err != nil {
		return nil, err
	}
	return generate(ctx)
}

func (v *viewer) rollback(ctx context.Context, s *hexrv1.SecretInfo, f form) (done string, _ error) {
	version, err := strconv.ParseUint(f.Get("version"), 10, 64)
	if err != nil {
		return "", fieldError{"version", "Earlier version", errors.New("choose one from the list")}
	}
	live := s.GetVersion()
	if s.GetVersionDeleted() || s.GetDestroyed() {
		live = 0
	}
	_, err = v.recorder.Rollback(ctx, v.client, s.GetPath(), client.RollbackOptions{Scope: s.GetScope(), Version: version, Expected: &live})
	return fmt.Sprintf("Rolled back. The current version is a copy of version %d.", version), err
}
