package front

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/internal/failurelog"
	"github.com/hexrdev/hexrd/broker/internal/postgres"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

const (
	// maxFailures is the number of lines for each reason, so that a crawler's refused hosts cannot crowd out a refused key.
	maxFailures = 8
)

// failures calls Config.Failed once for each distinct failure, and for an outage again after failurelog.RepeatAfter.
// A nil *failures reports nothing.
type failures struct {
	report func(line string) // may be nil
	log    *failurelog.Log   // of a broker in this process, which never sees the requests that its front refuses

	mu       sync.Mutex
	reported map[string][]reportedLine // by reason
}

type reportedLine struct {
	text   string
	at     time.Time
	outage bool
}

func (l reportedLine) mayRepeat() bool { return l.outage && time.Since(l.at) >= failurelog.RepeatAfter }

// isOutage reports whether an error means that keys cannot be used for now. Other errors concern what the program asked for.
func isOutage(reason string, unavailable bool) bool {
	switch reason {
	case "NO_TOKEN": // also if the agent's certificate has expired
		return true
	case "OTHER_HOST": // a company's proxy may refuse a program's telemetry forever
		return false
	}
	return unavailable
}

func (f *failures) note(service, reason, message string) {
	f.noteLine(reason, requestLine(service, reason, message), false)
}

func requestLine(service, reason, message string) string {
	if service = strings.TrimSuffix(strings.ToLower(service), ":443"); !wire.HostAndPort.MatchString(service) {
		service = "an unnamed host" // the program chose this text, which may be a URL with a password
	}
	return fmt.Sprintf("a request to %s failed (%s): %s", service, reason, message)
}

// noteDatabase reports a refused session. refusal is the PostgreSQL message that the program gets.
func (f *failures) noteDatabase(placeholder string, refusal []byte) {
	why, outage := postgres.ReadError(refusal)
	f.noteLine("database", fmt.Sprintf("a database connection with %s failed: %s", placeholder, why), outage)
}

func (f *failures) noteLine(reason, line string, outage bool) {
	if f == nil || f.report == nil {
		return
	}
	switch n := f.add(reason, line, outage); {
	case n > maxFailures:
		f.report(hexrv1.Printable("further " + reason + " failures are not shown"))
	case n > 0:
		f.report(hexrv1.Printable(line))
	}
}

// add returns the line's number among those of its reason. It returns 0 for a repeated line, and after the first surplus one.
func (f *failures) add(reason, line string, outage bool) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reported[reason] = slices.DeleteFunc(f.reported[reason], reportedLine.mayRepeat)
	lines := f.reported[reason]
	if len(lines) > maxFailures || slices.ContainsFunc(lines, func(l reportedLine) bool { return l.text == line }) {
		return 0
	}
	f.reported[reason] = append(lines, reportedLine{line, time.Now(), outage})
	return len(lines) + 1
}

// refuse answers with the front's own error. It reports the error unless the program has aborted the request.
func (f *failures) refuse(ctx context.Context, w http.ResponseWriter, service string, err error) {
	if e, ok := errors.AsType[*client.Error](err); ok && f != nil && ctx.Err() == nil {
		f.log.Refused(e)
		f.noteLine(e.Reason, requestLine(service, e.Reason, e.Message), isOutage(e.Reason, errors.Is(e, client.ErrUnavailable)))
	}
	wire.WriteError(w, err)
}

// noteRefusal reports a broker's own response to r, and leaves its body readable.
func (f *failures) noteRefusal(r *http.Request, service string, resp *http.Response) {
	if wire.IsGit(r) && resp.Header.Get("WWW-Authenticate") != "" { // git then sends its credentials
		return
	}
	body, _ := io.ReadAll(io.LimitReader(resp.Body, wire.MaxRefusal))
	resp.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(body), resp.Body), resp.Body}
	if r.Context().Err() == nil {
		reason, message := resp.Header.Get(wire.ErrorHeader), cmp.Or(messageIn(body), "the broker refused it; a GET of the same URL shows why")
		f.noteLine(reason, requestLine(service, reason, message), isOutage(reason, resp.StatusCode >= http.StatusInternalServerError))
	}
}

// messageIn returns the message of a broker's refusal. It omits the URL that nameRequest adds, since a path may hold a credential.
func messageIn(body []byte) string {
	var refusal struct{ Error struct{ Message string } }
	_ = json.Unmarshal(body, &refusal) // git gets plain text, and HEAD nothing
	message, ours := strings.CutPrefix(cmp.Or(refusal.Error.Message, string(body)), wire.ErrorPrefix)
	if !ours {
		return ""
	}
	if _, why, named := strings.Cut(message, wire.WasRefused); named {
		message = why
	}
	return strings.TrimSpace(message)
}

// certificateAlerts are the TLS alerts that end a handshake whose certificate the client rejects.
var certificateAlerts = []tls.AlertError{
	20, // bad_record_mac, which is our own: OpenSSL sends its alert unencrypted
	42, // bad_certificate
	43, // unsupported_certificate
	46, // certificate_unknown
	48, // unknown_ca
	51, // decrypt_error: the client trusts another run's CA, which has the same name
}

// noteHandshake reports a client that rejected the tunnels' CA. One that just hangs up may have been cancelled, and does not count.
func (f *failures) noteHandshake(connect *http.Request, service string, err error) {
	failed, ok := errors.AsType[*net.OpError](err)
	// Package tls exports an alert's type only for QUIC, so this compares texts.
	alerted := ok && slices.ContainsFunc(certificateAlerts, func(a tls.AlertError) bool { return a.Error() == failed.Err.Error() })
	gitLacksFile := wire.IsGit(connect) && errors.Is(err, io.EOF) // it hangs up at once if a jail hides its CA file
	if alerted || gitLacksFile {
		f.note(service, "TLS", rejectedCA(connect))
	}
}

// rejectsSilently reports whether a CONNECT's client checks the certificate after the handshake, and then hangs up without an
// alert. For other clients an unused tunnel means nothing, since they connect in advance and cancel requests.
func rejectsSilently(connect *http.Request) bool {
	return wire.IsGit(connect) || strings.HasPrefix(connect.UserAgent(), "Wget/")
}
