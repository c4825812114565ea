// Package postgres speaks as much of PostgreSQL's protocol as a broker needs. It reads a program's startup messages, logs in
// to the server with the real password, and then relays bytes. It parses no SQL.
package postgres

import (
	"cmp"
	"encoding/binary"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgproto3"
)

const (
	maxPacket = 10_000 // PostgreSQL's limit for a startup packet
	maxName   = 63     // PostgreSQL truncates longer names

	// These codes take the place of the protocol version in a connection's first packet.
	cancelCode = 80877102
	tlsCode    = 80877103
	gssCode    = 80877104
)

// Startup is a program's request to open a session, or to cancel another session's query.
type Startup struct {
	Packet   []byte // as it was received
	Cancel   Key    // empty unless this is a cancel request
	Database string

	parameters  map[string]string                  // for the server; without the role and the database
	negotiation *pgproto3.NegotiateProtocolVersion // nil if the program asked for plain 3.0
}

// Accept reads a program's startup packet and, unless that is a cancel request, its password. If the program asks for TLS, Accept
// continues on the connection that startTLS returns, or declines if startTLS is nil.
func Accept(program io.ReadWriter, startTLS func() io.ReadWriter) (_ Startup, password string, _ error) {
	for range 3 { // a client may ask for GSSAPI and TLS first
		packet, err := readPacket(program)
		if err != nil {
			return Startup{}, "", err
		}
		if codeOf(packet) == tlsCode && startTLS != nil {
			if _, err := io.WriteString(program, "S"); err != nil {
				return Startup{}, "", err
			}
			program, startTLS = startTLS(), nil
			continue
		}
		if code := codeOf(packet); code == tlsCode || code == gssCode {
			if _, err := io.WriteString(program, "N"); err != nil {
				return Startup{}, "", err
			}
			continue
		}
		s, err := parseStartup(packet)
		if err == nil && s.Cancel == "" {
			password, err = s.askPassword(program)
		}
		return s, password, err
	}
	return Startup{}, "", errProtocol
}

// ReadStartup reads the Packet of a Startup that a front has passed on.
func ReadStartup(r io.Reader) (Startup, error) {
	packet, err := readPacket(r)
	if err != nil {
		return Startup{}, err
	}
	return parseStartup(packet)
}

// readPacket returns a packet, including its length. Unlike pgproto3 it does not read ahead, since later bytes belong to the relay.
func readPacket(r io.Reader) ([]byte, error) {
	var length uint32
	if err := binary.Read(r, binary.BigEndian, &length); err != nil || length < 4 || length > maxPacket {
		return nil, errProtocol
	}
	packet := make([]byte, length)
	binary.BigEndian.PutUint32(packet, length)
	if _, err := io.ReadFull(r, packet[4:]); err != nil {
		return nil, errProtocol
	}
	return packet, nil
}

// codeOf returns a packet's protocol version or request code, or 0 if the packet is too short.
func codeOf(packet []byte) uint32 {
	if len(packet) < 8 {
		return 0
	}
	return binary.BigEndian.Uint32(packet[4:])
}

func parseStartup(packet []byte) (Startup, error) {
	code := codeOf(packet)
	if code == cancelCode && len(packet) > 12 {
		return Startup{Packet: packet, Cancel: keyOf(binary.BigEndian.Uint32(packet[8:]), packet[12:])}, nil
	}
	var m pgproto3.StartupMessage
	// All minor versions have the same layout, but pgproto3 decodes only those that it knows.
	if code>>16 != 3 || m.Decode(slices.Concat([]byte{0, 3, 0, 0}, packet[8:])) != nil {
		return Startup{}, errProtocol
	}
	s := Startup{Packet: packet, Database: cmp.Or(m.Parameters["database"], m.Parameters["user"]), parameters: map[string]string{}}
	if s.Database == "" || len(s.Database) > maxName || !utf8.ValidString(s.Database) {
		return Startup{}, errDatabaseName
	}
	var extensions []string
	for name, value := range m.Parameters {
		switch lower := strings.ToLower(name); { // some compatible servers ignore case
		case name == "": // it would end the list before the broker's own parameters
			return Startup{}, errProtocol
		case lower == "replication":
			if !slices.Contains([]string{"false", "off", "no", "0"}, value) {
				return Startup{}, errReplication
			}
		case strings.HasPrefix(name, "_pq_."):
			extensions = append(extensions, name)
		case lower != "user" && lower != "database":
			s.parameters[name] = value
		}
	}
	if code != pgproto3.ProtocolVersion30 || len(extensions) > 0 { // despite the field's name, clients expect the whole version
		s.negotiation = &pgproto3.NegotiateProtocolVersion{NewestMinorProtocol: pgproto3.ProtocolVersion30, UnrecognizedOptions: extensions}
	}
	return s, nil
}

func (s Startup) askPassword(program io.ReadWriter) (string, error) {
	if s.negotiation != nil {
		if err := send(program, s.negotiation); err != nil {
			return "", err
		}
	}
	if err := send(program, &pgproto3.AuthenticationCleartextPassword{}); err != nil {
		return "", err
	}
	var kind [1]byte
	if _, err := io.ReadFull(program, kind[:]); err != nil || kind[0] != 'p' {
		return "", errProtocol
	}
	var m pgproto3.PasswordMessage
	if packet, err := readPacket(program); err != nil || m.Decode(packet[4:]) != nil {
		return "", errProtocol
	}
	return m.Password, nil
}

// send writes messages in one call.
func send(w io.Writer, messages ...pgproto3.Message) (err error) {
	var all []byte
	for _, m := range messages {
		if all, err = m.Encode(all); err != nil {
			return err
		}
	}
	_, err = w.Write(all)
	return err
}
