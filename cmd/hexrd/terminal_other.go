//go:build !linux

package main

import "golang.org/x/sys/unix"

const (
	getTermios, setTermios = unix.TIOCGETA, unix.TIOCSETA
	maxTerminalLine        = 1023 // bytes, without the newline
)
