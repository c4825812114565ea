package main

import "golang.org/x/sys/unix"

const (
	getTermios, setTermios = unix.TCGETS, unix.TCSETS
	maxTerminalLine        = 4095 // bytes, without the newline
)
