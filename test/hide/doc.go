// Package hide takes real client libraries through an import, `hexrd hide` and `hexrd run`. Use `make test-hide`.
package hide
