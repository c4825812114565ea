package front

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// servesUnread reports whether Tunnels.SameUser applies to a CONNECT. Some clients send the password only after a 407. Where the
// front reads requests, it therefore still challenges all clients but browsers.
func (t *Tunnels) servesUnread(r *http.Request, to string) bool {
	reads, browser := t.hosts[to] || t.mode == modeObserve, isBrowser(r)
	return t.SameUser && r.Header.Get("Proxy-Authorization") == "" && (browser || !reads) && fromUser(r, os.Geteuid())
}

func isBrowser(r *http.Request) bool { return strings.HasPrefix(r.UserAgent(), "Mozilla/") }

// serveUnread answers a CONNECT without decrypting the tunnel, so no request in it can get a key.
func (t *Tunnels) serveUnread(w http.ResponseWriter, r *http.Request, to string) {
	if t.denies(to) {
		t.refuse(w, r, to)
		return
	}
	if t.mode == modeObserve {
		t.observer.Connect(to)(errKeyless)
	}
	t.pass(r.Context(), w, to)
}

// nobody is the ID that Linux shows for every user outside a user namespace.
const nobody = 65534

// fromUser reports whether a request came over loopback from one of the user's sockets. Only Linux has the tables for that.
func fromUser(r *http.Request, uid int) bool {
	front, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if !isTCP || err != nil || !from.Addr().IsLoopback() || uid == nobody {
		return false
	}
	peer := net.TCPAddrFromAddrPort(from)
	return ownsSocket("/proc/net/tcp", uid, inTable(peer.IP.To4(), peer.Port), inTable(front.IP.To4(), front.Port)) ||
		ownsSocket("/proc/net/tcp6", uid, inTable(peer.IP.To16(), peer.Port), inTable(front.IP.To16(), front.Port))
}

// ownsSocket searches a table of proc_net(5). Only an established connection counts, because a closed one appears as root's.
func ownsSocket(table string, uid int, local, remote string) bool {
	const stateEstablished, uidColumn = "01", 7
	file, err := os.Open(table)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	for rows := bufio.NewScanner(file); rows.Scan(); {
		if row := strings.Fields(rows.Text()); len(row) > uidColumn && row[1] == local && row[2] == remote && row[3] == stateEstablished {
			return row[uidColumn] == strconv.Itoa(uid)
		}
	}
	return false
}

// inTable formats an address as the socket tables do.
func inTable(ip net.IP, port int) string {
	var words []byte
	for word := range slices.Chunk(ip, 4) {
		words = fmt.Appendf(words, "%08X", binary.NativeEndian.Uint32(word))
	}
	return fmt.Sprintf("%s:%04X", words, port)
}
