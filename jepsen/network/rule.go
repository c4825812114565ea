package network

import (
	"encoding/binary"
	"syscall"
	"time"
)

// Rule is what happens to packets from one node to another. The zero value lets
// them pass.
type Rule struct {
	Drop      bool
	Loss      float64       // the part of packets that is lost, 0 to 1
	Duplicate float64       // the part of packets that comes twice
	Delay     time.Duration // of every packet
	Jitter    time.Duration // up to so much more; packets overtake each other

	ToPort     uint16 // limits the rule to TCP packets for this port; 0: no limit
	LargerThan int    // limits the rule to packets of more bytes than this
}

// matches reports whether the rule applies to an IPv4 packet of at least 20 bytes.
func (r Rule) matches(packet []byte) bool {
	portMatches := r.ToPort == 0 || r.ToPort == destinationPort(packet)
	return portMatches && len(packet) > r.LargerThan
}

// destinationPort returns 0 unless the packet is TCP.
func destinationPort(packet []byte) uint16 {
	protocol, headerSize := packet[9], 4*int(packet[0]&0x0f)
	if protocol != syscall.IPPROTO_TCP || len(packet) < headerSize+4 {
		return 0
	}
	return binary.BigEndian.Uint16(packet[headerSize+2:])
}

// fate decides what becomes of one packet. It returns a delay for each copy to deliver, and none if the packet is lost.
func (r Rule) fate(random func() float64) []time.Duration {
	if r.Drop || r.Loss > 0 && random() < r.Loss {
		return nil
	}
	copies := 1
	if r.Duplicate > 0 && random() < r.Duplicate {
		copies = 2
	}
	out := make([]time.Duration, copies)
	for i := range out {
		out[i] = r.Delay
		if r.Jitter > 0 {
			out[i] += time.Duration(random() * float64(r.Jitter))
		}
	}
	return out
}
