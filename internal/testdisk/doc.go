// Package testdisk gives tests a disk that is small enough to fill.
package testdisk
