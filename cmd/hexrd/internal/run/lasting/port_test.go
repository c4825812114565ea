package lasting

import (
	"errors"
	"io"
	"net"
	"testing"
)

func TestAPortIsBoundedAcrossFronts(t *testing.T) {
	p, err := openPort(loopback, 0, 2)
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	must := func(c net.Conn, err error) net.Conn {
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	dial := func() net.Conn { return must((&net.Dialer{}).DialContext(t.Context(), "tcp", p.addr.String())) }
	old, next := p.listener(), p.listener()
	dial()
	held := must(old.Accept())
	close(old.retired)
	dial()
	must(next.Accept())
	if _, err := dial().Read(make([]byte, 1)); !errors.Is(err, io.EOF) || p.refused.Load() != 1 {
		t.Errorf("the third connection got %v", err)
	}

	k := keeper{retired: []*front{{listeners: []*listener{old}}}}
	if k.closeRetired(); len(k.retired) != 1 {
		t.Error("a front with a connection was closed")
	}
	_ = held.Close()
	if k.closeRetired(); len(k.retired) != 0 {
		t.Error("a front without connections was kept")
	}
	dial()
	must(next.Accept())
}
