//go:build linux

package install

import "testing"

// TestNodeUnitLeavesTheTPMOpen reads the unit, because only systemd before 252 derives a device list from ProtectClock.
func TestNodeUnitLeavesTheTPMOpen(t *testing.T) {
	t.Parallel()
	text, err := units.ReadFile("hexrd.service")
	must(t, err)
	unit := settings{}.read(string(text))
	for _, name := range []string{"ProtectClock", "PrivateDevices", "DeviceAllow", "DevicePolicy"} {
		if value := unit.last(name); value != "" {
			t.Errorf("%s=%s keeps the node from /dev/tpmrm0", name, value)
		}
	}
	if filter := unit["SystemCallFilter"]; len(filter) != 1 || filter[0] != "@system-service" {
		t.Errorf("the filter %q may let the node set the clock", filter)
	}
}
