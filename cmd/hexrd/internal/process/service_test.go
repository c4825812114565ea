package process

import (
	"io"
	"os/exec"
	"testing"
)

func TestAServiceLeavesItsChildrenTheirSignals(t *testing.T) {
	outcome := func(signal string) string {
		child := exec.CommandContext(t.Context(), "sh", "-c", "kill -"+signal+" $$")
		if err := child.Run(); child.ProcessState == nil {
			t.Fatal(err)
		}
		return child.ProcessState.String()
	}
	want := map[string]string{"HUP": outcome("HUP"), "PIPE": "signal: broken pipe"} // the tests may run under nohup
	defer StartService(io.Discard).Close()
	for signal := range want {
		if got := outcome(signal); got != want[signal] {
			t.Errorf("SIG%s: %s, want %s", signal, got, want[signal])
		}
	}
}
