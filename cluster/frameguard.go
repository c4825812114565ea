package cluster

import (
	"errors"
	"net"

	"golang.org/x/net/http2"
)

const (
	maxUnseenCalls    = 8         // that gRPC refused by itself
	maxStrangerFrames = 200       // enough to be told ten times that an identity is missing
	maxStrangerBytes  = 256 << 10 // bounds the memory of logins, the only requests that a node reads from strangers

	// A caller may send maxSpareFrames more small DATA frames than its traffic explains, and as many control frames. Each call
	// explains framesPerCall of both. A large DATA frame explains one small one, and the bytes that the node sends explain control
	// frames.
	maxSpareFrames = 1024
	framesPerCall  = 4
	smallDataSize  = 1 << 10
	// controlFrameSize bytes count as one control frame, in both directions.
	controlFrameSize = 16
)

var errFrameFlood = errors.New("the caller sent too many HTTP/2 frames")

// frameGuard ends a caller's gRPC connection when it has sent too many frames that no rate limit sees:
//
//   - Malformed calls. gRPC answers them by itself, and queues 10,000 such answers for a caller that does not read.
//     They quote the caller's headers, which it can repeat with one byte: 100 KiB would take 160 MiB of memory.
//   - Small DATA frames. gRPC keeps each with its padding, so a message that comes byte by byte takes 300 times its size.
//   - Control frames, which are all others. They take the node twenty times as long to read as the caller to send.
type frameGuard struct {
	net.Conn
	caller  *Conn
	writing chan struct{} // full during a Write

	header     [9]byte // of a frame: three bytes of length, its type, its flags
	headerRead int
	remaining  int // bytes before the next header

	frames, bytes      int
	smallData, control int    // spare frames
	written            uint64 // by the node, at the last control frame
}

func newFrameGuard(c *Conn) *frameGuard {
	return &frameGuard{Conn: c, caller: c, writing: make(chan struct{}, 1), remaining: len(http2.ClientPreface)}
}

// Write holds up new calls for as long as it blocks. Else gRPC would keep every call of a caller that reads nothing.
func (g *frameGuard) Write(p []byte) (int, error) {
	g.writing <- struct{}{}
	defer func() { <-g.writing }()
	return g.Conn.Write(p)
}

// Read never reads beyond a frame, so gRPC has handled each one before the next is counted.
func (g *frameGuard) Read(p []byte) (int, error) {
	if g.remaining > 0 {
		n, err := g.Conn.Read(p[:min(len(p), g.remaining)])
		g.remaining -= n
		return n, err
	}
	n, err := g.Conn.Read(p[:min(len(p), len(g.header)-g.headerRead)])
	g.headerRead += copy(g.header[g.headerRead:], p[:n])
	if g.headerRead == len(g.header) && !g.admitFrame() {
		return 0, errFrameFlood
	}
	return n, err
}

func (g *frameGuard) admitFrame() bool {
	g.headerRead, g.remaining = 0, int(g.header[0])<<16|int(g.header[1])<<8|int(g.header[2])
	g.frames++
	g.bytes += g.remaining
	switch http2.FrameType(g.header[3]) {
	case http2.FrameHeaders:
		g.writing <- struct{}{} // a new call waits for a Write that blocks
		<-g.writing
		g.caller.unseenCalls++
		g.smallData, g.control = max(0, g.smallData-framesPerCall), max(0, g.control-framesPerCall)
	case http2.FrameData:
		if http2.Flags(g.header[4]).Has(http2.FlagDataPadded) { // gRPC clients don't pad
			return false
		}
		if g.remaining < smallDataSize {
			g.smallData++
		} else {
			g.smallData = max(0, g.smallData-1)
		}
	default:
		written := g.caller.Written()
		g.control = max(0, g.control-int((written-g.written)/controlFrameSize)) + 1 + g.remaining/controlFrameSize
		g.written = written
	}
	return g.caller.unseenCalls <= maxUnseenCalls && max(g.smallData, g.control) <= maxSpareFrames &&
		(g.caller.peer.ID != "" || g.frames <= maxStrangerFrames && g.bytes <= maxStrangerBytes)
}

// CallSeen records that a gRPC call has reached the rate limiter, so that frameGuard does not count it as malformed. The goroutine
// that reads the connection must call it for each call.
func (c *Conn) CallSeen() { c.unseenCalls-- }
