//go:build race

package testpace

// RaceDetector reports whether the tests were built with -race.
const RaceDetector = true
