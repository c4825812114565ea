package dev

import (
	"os"
	"path/filepath"
)

// RealPath resolves the symbolic links in the part of an absolute path that exists.
func RealPath(name string) string {
	if resolved, err := filepath.EvalSymlinks(name); err == nil {
		return resolved
	}
	if parent := filepath.Dir(name); parent != name {
		return filepath.Join(RealPath(parent), filepath.Base(name))
	}
	return name
}

// realHome returns the home directory as projects spell it, or "".
func realHome() string {
	if home, _ := os.UserHomeDir(); filepath.IsAbs(home) {
		return RealPath(home)
	}
	return ""
}
