// Package clients runs git and the real client libraries of services under `hexrd run`. The services are stand-ins on loopback.
// `make test-clients` installs the libraries and runs these tests.
package clients
