package egress

import (
	"context"
	"net"
	"os/exec"
	"strings"
	"time"
)

const systemTimeout = 2 * time.Second

// MacProxy returns the variables that stand for the fixed proxy in macOS's settings. It returns nil unless that proxy opens a
// tunnel to the service (HOST:PORT), since it may need a login that only the system has.
func MacProxy(ctx context.Context, service string) Shell {
	ctx, cancel := context.WithTimeout(ctx, systemTimeout)
	defer cancel()
	settings, _ := exec.CommandContext(ctx, "/usr/sbin/scutil", "--proxy").Output()
	return parseScutil(string(settings)).ifReaches(ctx, service)
}

func (s Shell) ifReaches(ctx context.Context, service string) Shell {
	proxy, _ := s.Proxy() // no proxy fails to dial
	conn, err := proxy.Dial(ctx, service, nil)
	if err != nil {
		return nil
	}
	_ = conn.Close()
	return s
}

// parseScutil reads the top level of scutil's output. Deeper dictionaries apply only to single interfaces or domains.
func parseScutil(text string) Shell {
	var section string
	var exempt []string
	settings := map[string]string{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " : ")
		if !strings.HasPrefix(line, "    ") {
			settings[key], section = value, key
		} else if section == "ExceptionsList" {
			exempt = append(exempt, asNoProxy(value))
		}
	}
	shell := Shell{"no_proxy": strings.Join(exempt, ",")}
	for _, scheme := range []string{"HTTP", "HTTPS"} {
		if settings[scheme+"Enable"] == "1" {
			shell[strings.ToLower(scheme)+"_proxy"] = "http://" + net.JoinHostPort(settings[scheme+"Proxy"], settings[scheme+"Port"])
		}
	}
	return shell
}

// asNoProxy rewrites exceptions such as *.local and 169.254/16.
func asNoProxy(exception string) string {
	if ip, bits, isRange := strings.Cut(exception, "/"); isRange && !strings.Contains(ip, ":") {
		return ip + strings.Repeat(".0", max(0, 3-strings.Count(ip, "."))) + "/" + bits
	}
	return strings.TrimPrefix(exception, "*.")
}
