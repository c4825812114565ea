package fsmpb

// Issuer returns the OIDC issuer with this name, or nil.
func (x *Signers) Issuer(name string) *OIDCIssuer {
	return find(x.GetIssuers(), (*OIDCIssuer).GetName, name)
}

// Key returns the login key with this number, or nil.
func (x *Signers) Key(number uint64) *LoginKey {
	return find(x.GetKeys(), (*LoginKey).GetNumber, number)
}

// Has reports whether each number belongs to a login key or an issuer.
func (x *Signers) Has(numbers []uint64) bool {
	for _, n := range numbers {
		if x.Key(n) == nil && find(x.GetIssuers(), (*OIDCIssuer).GetNumber, n) == nil {
			return false
		}
	}
	return true
}

// KeySet returns the keys of one of the issuer's URLs, or nil if it has no such URL.
func (x *OIDCIssuer) KeySet(url string) *OIDCKeySet {
	return find(x.GetKeySets(), (*OIDCKeySet).GetUrl, url)
}

func find[T any, V comparable](all []*T, field func(*T) V, wanted V) *T {
	for _, one := range all {
		if field(one) == wanted {
			return one
		}
	}
	return nil
}
