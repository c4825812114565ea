// Package testdisk gives tests a disk that is small enough to fill, and writes programs for them.
package testdisk
