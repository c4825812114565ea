package program

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"strings"
)

// certificatesIn returns only the certificates of a PEM file. Whoever stores a variable chooses the file, which may hold keys.
func certificatesIn(text []byte) (certificates []byte) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if isCertificate(block) {
			certificates = append(certificates, pem.EncodeToMemory(&pem.Block{Type: block.Type, Bytes: block.Bytes})...)
		}
	}
	return certificates
}

// isCertificate parses only a certificate's outer structure. Package x509 refuses some CAs that OpenSSL trusts, such as those with
// a negative serial number.
func isCertificate(block *pem.Block) bool {
	var certificate struct {
		Content   asn1.RawValue
		Algorithm pkix.AlgorithmIdentifier
		Signature asn1.BitString
	}
	trustSettings, err := asn1.Unmarshal(block.Bytes, &certificate)
	return err == nil && strings.HasSuffix(block.Type, "CERTIFICATE") && (len(trustSettings) == 0 || block.Type == "TRUSTED CERTIFICATE")
}
