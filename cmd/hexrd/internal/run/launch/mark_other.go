//go:build !linux && !darwin

package launch

// These systems have no mark, so the sidecar exits with the program.

func (mark) apply(env []string) []string { return env }

func (mark) isOn(int) (bool, error) { return false, nil }

func processes() []int { return nil }
