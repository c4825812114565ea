// Package presets runs each preset's Python and Node clients under `hexrd run`, against a stand-in that accepts only the real key.
// `make test-presets` installs the clients and runs these tests. The calls are in testdata/services.yaml.
// `make test-presets PRESET="groq stripe"` runs only those presets' clients.
package presets
