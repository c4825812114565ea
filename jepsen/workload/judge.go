package workload

import (
	"errors"
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/jepsen/history"
)

// errNoClient means that the call was not made.
var errNoClient = errors.New("no call")

// certain lists the reasons that guarantee that nothing was applied.
var certain = []string{
	"NO_LEADER", "OVERLOADED", "STOPPING", "STALE", "CLOSED", "RATE_LIMITED", "TOO_MANY_IN_FLIGHT", "SHEDDING", "NO_IDENTITY",
	"INVALID_ARGUMENT", "QUOTA", "DISK_LOW", "LIMIT_REACHED", "UPGRADE_NEEDED",
}

// judge maps a call's error, after all its tries, to an outcome and a reason.
func judge(err error) (history.Outcome, string) {
	if err == nil {
		return history.OK, ""
	}
	if errors.Is(err, errNoClient) {
		return history.Refused, "NO_CLIENT"
	}
	var e *client.Error
	if !errors.As(err, &e) {
		return history.Unknown, "ERROR"
	}
	reason := e.Reason
	if reason == "" {
		reason = e.Code.String()
	}
	switch {
	case e.Reason == "DESTROYED":
		return history.Gone, reason
	case e.Reason == "SHADOWED":
		return history.Shadowed, reason
	case e.Reason == "VERSION_CONFLICT", e.Reason == "DESTINATION_EXISTS", errors.Is(err, client.ErrRotating):
		return history.Conflict, reason
	case e.Reason == "DENIED":
		return history.Denied, reason
	case e.Code == codes.NotFound:
		return history.NotFound, reason
	}
	if slices.Contains(certain, e.Reason) {
		return history.Refused, reason
	}
	return history.Unknown, reason
}
