package seal

import "context"

// Wrapper protects a node's key at rest: a key file, the machine's TPM, a key of a cloud's KMS,
// or a recovery key. To make one touches neither disk nor network; to use it may.
type Wrapper interface {
	// Wrap encrypts a key of 32 bytes. Few wrappers could take more.
	Wrap(ctx context.Context, key []byte) ([]byte, error)
	// Unwrap returns ErrWrongWrapper for what another key wrapped, or what was altered, if it
	// can tell.
	Unwrap(ctx context.Context, wrapped []byte) ([]byte, error)
}
