package credential

import (
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"regexp"
	"strings"
)

// ParseAppKey reads the secret of a GITHUB_APP exchange: an RSA key in PEM. Its error quotes none of it.
func ParseAppKey(secret []byte) (*rsa.PrivateKey, error) {
	if block, _ := pem.Decode(secret); block != nil {
		if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
			return key, nil
		}
		parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, ok := parsed.(*rsa.PrivateKey); ok {
			return key, nil
		}
	}
	return nil, errors.New("the value is not an unencrypted RSA private key: use the .pem file that GitHub generated for the app")
}

// AppLimits restrict an installation token. They are the body of the request for one.
type AppLimits struct {
	Repositories []string          `json:"repositories"`
	Permissions  map[string]string `json:"permissions"`
}

var (
	repository = regexp.MustCompile(`^[\w.-]+$`)
	permission = regexp.MustCompile(`^([a-z_]+)=(read|write|admin)$`)
)

// ParseAppLimits reads the parameters of a GITHUB_APP exchange. Both are required: without them, GitHub gives a token all the
// rights of the installation.
func ParseAppLimits(params map[string]string) (AppLimits, error) {
	l := AppLimits{Repositories: strings.Split(params["repositories"], ","), Permissions: map[string]string{}}
	for _, name := range l.Repositories {
		if !repository.MatchString(name) {
			return AppLimits{}, errors.New("--repos: name the repositories without their owner, such as web,docs")
		}
	}
	for pair := range strings.SplitSeq(params["permissions"], ",") {
		m := permission.FindStringSubmatch(pair)
		if m == nil || l.Permissions[m[1]] != "" {
			return AppLimits{}, errors.New("--permissions: set each permission once, to read, write or admin, such as contents=write,pull_requests=read")
		}
		l.Permissions[m[1]] = m[2]
	}
	return l, nil
}
