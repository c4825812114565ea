package unseal

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/kms"
	"github.com/aws/aws-sdk-go-v2/service/kms/types"

	"github.com/hexrdev/hexrd/seal"
)

// awsKey is a symmetric key of AWS KMS, or an alias of one.
type awsKey struct {
	arn, region string
	account     string // the ARN up to the resource
	alias       bool
}

var awsKeyARN = regexp.MustCompile(`^(arn:aws[a-z-]*:kms:([a-z0-9-]+):[0-9]{12}:)(key|alias)/[a-zA-Z0-9/_-]+$`)

// awsContext is kmsAD as Tink's AWS client encodes it. Stored node keys and backups depend on this form.
var awsContext = map[string]string{"associatedData": hex.EncodeToString(kmsAD)}

func parseAWSKey(arn string) (awsKey, error) {
	m := awsKeyARN.FindStringSubmatch(arn)
	if m == nil {
		return awsKey{}, errors.New("use awskms:ARN, with the key's ARN: arn:aws:kms:REGION:ACCOUNT:key/ID")
	}
	return awsKey{arn: arn, account: m[1], region: m[2], alias: m[3] == "alias"}, nil
}

// Resolve replaces an AWS KMS alias with the key that it points to now. It returns any other unsealer unchanged.
func (u Unsealer) Resolve(ctx context.Context) (Unsealer, error) {
	k, _ := u.Wrapper.(awsKey)
	if !k.alias {
		return u, nil
	}
	resp, err := k.encrypt(ctx, []byte{0}) // DescribeKey would need one more permission
	if err != nil {
		return u, fmt.Errorf("%s: %w", u.Name, err)
	}
	return Parse("awskms:" + aws.ToString(resp.KeyId))
}

// MayResolveTo reports whether u is an alias that could point to the named key. It does not ask the KMS.
func (u Unsealer) MayResolveTo(name string) bool {
	k, _ := u.Wrapper.(awsKey)
	return k.alias && strings.HasPrefix(name, "awskms:"+k.account+"key/")
}

func (k awsKey) client(ctx context.Context) (*kms.Client, error) {
	cfg, err := config.LoadDefaultConfig(ctx, config.WithRegion(k.region))
	if err != nil {
		return nil, err
	}
	return kms.NewFromConfig(cfg), nil
}

func (k awsKey) encrypt(ctx context.Context, plain []byte) (*kms.EncryptOutput, error) {
	c, err := k.client(ctx)
	if err != nil {
		return nil, err
	}
	return c.Encrypt(ctx, &kms.EncryptInput{KeyId: &k.arn, Plaintext: plain, EncryptionContext: awsContext})
}

func (k awsKey) Wrap(ctx context.Context, key []byte) ([]byte, error) {
	resp, err := k.encrypt(ctx, key)
	if err != nil {
		return nil, err
	}
	return resp.CiphertextBlob, nil
}

// Unwrap also works after an alias was moved or deleted, because the ciphertext names its key. That key must belong to the
// alias's account: a stranger could grant us a key of their own, and forge a backup with it.
func (k awsKey) Unwrap(ctx context.Context, wrapped []byte) ([]byte, error) {
	c, err := k.client(ctx)
	if err != nil {
		return nil, err
	}
	resp, err := c.Decrypt(ctx, &kms.DecryptInput{KeyId: &k.arn, CiphertextBlob: wrapped, EncryptionContext: awsContext})
	if k.alias && pointsElsewhere(err) {
		resp, err = c.Decrypt(ctx, &kms.DecryptInput{CiphertextBlob: wrapped, EncryptionContext: awsContext})
		if err == nil && !strings.HasPrefix(aws.ToString(resp.KeyId), k.account) {
			err = fmt.Errorf("%w: it was encrypted with a key of another AWS account", seal.ErrWrongWrapper)
		}
	}
	if err != nil {
		return nil, err
	}
	return resp.Plaintext, nil
}

func pointsElsewhere(err error) bool {
	_, moved := errors.AsType[*types.IncorrectKeyException](err)
	_, deleted := errors.AsType[*types.NotFoundException](err)
	return moved || deleted
}
