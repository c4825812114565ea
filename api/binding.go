package api

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"strconv"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/binding"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/pathkey"
	"github.com/hexrdev/hexrd/seal"
)

// parseBinding converts the binding of a put; nil: it is not given.
func parseBinding(b *hexrv1.Binding) (*fsmpb.Binding, error) {
	if b == nil {
		return nil, nil
	}
	parsed := &fsmpb.Binding{Service: b.GetService(), Lead: b.GetLead()}
	for _, t := range b.GetTargets() {
		parsed.Targets = append(parsed.Targets, &fsmpb.Target{
			Host: t.GetHost(), Port: t.GetPort(), Prefix: t.GetPrefix(), Methods: t.GetMethods(),
			Place: fsmpb.Target_Place(t.GetPlace()), Name: t.GetName(), Before: t.GetBefore(), AlsoBearer: t.GetAlsoBearer(),
			Database: t.GetDatabase(), Scheme: t.GetScheme(), Parameters: t.GetParameters(), Ca: t.GetCa(), PasswordAuth: t.GetPasswordAuth(),
		})
	}
	if e := b.GetExchange(); e != nil {
		parsed.Exchange = &fsmpb.Exchange{Kind: fsmpb.Exchange_Kind(e.GetKind()), Url: e.GetUrl(), ClientId: e.GetClientId(), Basic: e.GetBasic(), Params: e.GetParams()}
	}
	if err := binding.Check(parsed); err != nil {
		return nil, invalid("binding." + err.Error())
	}
	for _, t := range parsed.GetTargets() {
		if t.GetCa() != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(t.GetCa())) {
			return nil, invalid("binding.targets: a ca has no valid certificate")
		}
	}
	return parsed, nil
}

// bindingInfo is the inverse of parseBinding.
func bindingInfo(b *fsmpb.Binding) *hexrv1.Binding {
	if b == nil {
		return nil
	}
	info := &hexrv1.Binding{Service: b.GetService(), Lead: b.GetLead()}
	for _, t := range b.GetTargets() {
		info.Targets = append(info.Targets, targetInfo(t))
	}
	if e := b.GetExchange(); e != nil {
		info.Exchange = &hexrv1.Exchange{Kind: hexrv1.Exchange_Kind(e.GetKind()), Url: e.GetUrl(), ClientId: e.GetClientId(), Basic: e.GetBasic(), Params: e.GetParams()}
	}
	return info
}

func targetInfo(t *fsmpb.Target) *hexrv1.Target {
	return &hexrv1.Target{
		Host: t.GetHost(), Port: t.GetPort(), Prefix: t.GetPrefix(), Methods: t.GetMethods(),
		Place: hexrv1.Place(t.GetPlace()), Name: t.GetName(), Before: t.GetBefore(), AlsoBearer: t.GetAlsoBearer(),
		Database: t.GetDatabase(), Scheme: t.GetScheme(), Parameters: t.GetParameters(), Ca: t.GetCa(), PasswordAuth: t.GetPasswordAuth(),
	}
}

// explainUnbound adds to the refusal of a use what the secret's binding allows. It returns other errors unchanged.
func explainUnbound(r *fsmpb.Result, err error) error {
	if r.GetOutcome() != fsmpb.Outcome_OUTCOME_UNBOUND || r.GetSecret() == nil { // feature level 0 omits the binding
		return err
	}
	var allowed []string
	hint := "Paths with `..`, `//`, `;` or `%25` match no prefix. "
	for _, t := range r.GetSecret().GetBinding().GetTargets() {
		host := t.GetHost()
		if t.GetPort() != 0 {
			host += ":" + strconv.Itoa(int(t.GetPort()))
		}
		if t.GetPlace() == fsmpb.Target_PLACE_POSTGRES {
			allowed, hint = append(allowed, "the PostgreSQL database "+strconv.Quote(t.GetDatabase())+" at "+host), ""
			continue
		}
		allowed = append(allowed, cmp.Or(strings.Join(t.GetMethods(), ","), "any method")+" under https://"+host+pathkey.Pattern(targetInfo(t)))
	}
	if len(allowed) == 0 {
		return refusalOf(err).With("the secret has no binding, so a broker cannot send it: store it with `hexrd put --broker`")
	}
	return refusalOf(err).With("the secret's binding allows only " + strings.Join(allowed, "; ") +
		". " + hint + "To change the binding, store the key again with `hexrd put --broker` (that needs the key: see docs/leaving.md)")
}

// sendable reports whether a broker can put the value into an HTTP header unchanged. A value under 8 bytes is too easy to guess,
// and too likely to occur by chance to be masked in answers. A placeholder would replace a key that nobody can read back.
// The result goes into the log entry, because only the state machine knows for certain whether the secret is brokered.
func sendable(value seal.Plaintext) bool {
	v := value.Reveal()
	return len(v) >= 8 && len(v) <= 8<<10 && v[0] != ' ' && v[len(v)-1] != ' ' && !bytes.Contains(v, []byte(hexrv1.PlaceholderMark)) &&
		!bytes.ContainsFunc(v, func(r rune) bool { return r < ' ' || r > '~' })
}
