package server

import "testing"

func TestOnlyADevNodeFollowsAClockThatWasSetBack(t *testing.T) {
	for _, c := range []Config{
		{Bind: "127.0.0.1:7443"},
		{AutoUpgrade: true, Bind: "10.0.0.1:7443"},
		{AutoUpgrade: true, Bind: "127.0.0.1:7443", Advertise: "node1:7443"},
	} {
		if c.isDev() {
			t.Errorf("%+v counts as a dev node", c)
		}
	}
}
