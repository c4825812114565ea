package postgres

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

const passwordMessage = "p\x00\x00\x00\x08key\x00"

// packet encodes a code, and the names and values of parameters.
func packet(code uint32, fields ...string) string {
	body := ""
	if len(fields) > 0 {
		body = strings.Join(fields, "\x00") + "\x00\x00"
	}
	return string(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, uint32(8+len(body))), code)) + body
}

type duplex struct {
	io.Reader
	io.Writer
}

func TestAcceptNegotiatesAndLeavesPipelinedBytes(t *testing.T) {
	in := strings.NewReader(packet(gssCode) + packet(tlsCode) +
		packet(3<<16|9999, "user", "admin", "database", "app", "DataBase", "other", "replication", "off", "_pq_.x", "1", "options", "-c a=b") +
		passwordMessage + "query")
	var got bytes.Buffer
	s, password, err := Accept(duplex{in, &got}, nil)
	if err != nil || password != "key" || s.Database != "app" || !maps.Equal(s.parameters, map[string]string{"options": "-c a=b"}) || in.Len() != len("query") {
		t.Errorf("%+v, password %q, %d bytes left: %v", s, password, in.Len(), err)
	}
	const want = "NN" + "v\x00\x00\x00\x13\x00\x03\x00\x00\x00\x00\x00\x01_pq_.x\x00" + "R\x00\x00\x00\x08\x00\x00\x00\x03"
	if got.String() != want {
		t.Errorf("the program got %q", got.String())
	}
}

func TestAcceptRefuses(t *testing.T) {
	const v3 = pgproto3.ProtocolVersion30
	for input, want := range map[string]error{
		"GET / HTTP/1.1\r\n\r\n":                           errProtocol,
		"\x00\x00\x00\x04":                                 errProtocol,
		packet(cancelCode):                                 errProtocol,
		packet(2<<16, "user", "a"):                         errProtocol,
		packet(v3, "user", "a") + "Q":                      errProtocol,
		packet(v3, "user", "a", "", "x"):                   errProtocol,
		packet(v3, "options", "x"):                         errDatabaseName,
		packet(v3, "database", "\xff"):                     errDatabaseName,
		packet(v3, "database", strings.Repeat("a", 64)):    errDatabaseName,
		packet(v3, "user", "a", "replication", "database"): errReplication,
		packet(v3, "user", "a", "Replication", "t"):        errReplication,
	} {
		if _, _, err := Accept(duplex{strings.NewReader(input + passwordMessage), io.Discard}, nil); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", input, err, want)
		}
	}
}

func FuzzFrontAndBrokerReadTheSameStartup(f *testing.F) {
	f.Add(packet(tlsCode) + packet(pgproto3.ProtocolVersion32, "user", "a", "database", "b", "c", "d") + passwordMessage)
	f.Add(packet(cancelCode, "123456"))
	f.Fuzz(func(t *testing.T, input string) {
		front, _, err := Accept(duplex{strings.NewReader(input), io.Discard}, nil)
		if err != nil {
			return
		}
		broker, err := ReadStartup(bytes.NewReader(front.Packet))
		if err != nil || broker.Database != front.Database || broker.Cancel != front.Cancel {
			t.Errorf("%+v became %+v: %v", front, broker, err)
		}
		for _, name := range []string{"", "user", "database", "replication"} {
			if _, ok := broker.parameters[name]; ok {
				t.Errorf("the server would get the program's %q", name)
			}
		}
	})
}
