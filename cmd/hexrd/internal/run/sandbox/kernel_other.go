//go:build !linux

package sandbox

import "errors"

var errNotLinux = errors.New("the sandbox needs Linux: use a Linux virtual machine, or run without it, using --sandbox=false")

func findBubblewrap() (string, error) { return "", errNotLinux }

func seccompFilter() ([]byte, error) { return nil, errNotLinux }
