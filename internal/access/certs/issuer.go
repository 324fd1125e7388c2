package certs

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
)

// issuer is the CA that has issued a member's own certificate. It restricts which certificate
// chains the member trusts.
//
// Tools such as cert-manager write the top of the chain into ca.crt. That is often a company's
// root, whose other certificates have nothing to do with the cluster. So a CA above the issuer
// vouches only for chains that lead through the issuer. The zero value narrows nothing.
type issuer struct {
	cert *x509.Certificate
	// above holds the ancestors of cert: the CAs that have signed it, directly or indirectly.
	above []*x509.Certificate
}

// issuerOf finds the given certificate's issuer, and that issuer's ancestors, among cas. It checks
// only signatures, so that the result does not depend on the current time.
func issuerOf(own *x509.Certificate, cas []*x509.Certificate) (i issuer) {
	// One CA may have several certificates, for example while it is renewed.
	line := signersOf(own, cas)
	if len(line) == 0 || slices.ContainsFunc(line, func(ca *x509.Certificate) bool { return signs(ca, ca) }) {
		return i // The issuer is unknown or self-signed. A root needs no restriction, even if cross-signed.
	}
	i.cert = line[0]
	for n := 0; n < len(line); n++ {
		for _, ca := range signersOf(line[n], cas) {
			if !slices.Contains(line, ca) {
				line = append(line, ca)
				i.above = append(i.above, ca)
			}
		}
	}
	return i
}

func signersOf(cert *x509.Certificate, cas []*x509.Certificate) []*x509.Certificate {
	return slices.DeleteFunc(slices.Clone(cas), func(ca *x509.Certificate) bool { return !signs(ca, cert) })
}

func signs(ca, cert *x509.Certificate) bool {
	return bytes.Equal(ca.RawSubject, cert.RawIssuer) && cert.CheckSignatureFrom(ca) == nil
}

// admitted filters the verified certificate chains in paths down to those that the member trusts.
// It returns an error if none are left.
func (i issuer) admitted(paths [][]*x509.Certificate) ([][]*x509.Certificate, error) {
	kept := slices.DeleteFunc(slices.Clone(paths), func(path []*x509.Certificate) bool {
		return hasKeyOf(i.above, path[len(path)-1]) && !hasKeyOf(path, i.cert)
	})
	if len(kept) == 0 {
		cert, top := paths[0][0], paths[0][len(paths[0])-1]
		return nil, fmt.Errorf("the certificate of %v is from the CA %q, which is not this cluster's: of the CAs under %q, this member trusts only the CA of its own certificate, %q, and those that %s lists",
			NamedBy(cert), cert.Issuer.CommonName, top.Subject.CommonName, i.cert.Subject.CommonName, CAFile)
	}
	return kept, nil
}

// hasKeyOf reports whether any of the given certificates has the same public key as ca. Comparing
// names would not be enough, because the CAs of two clusters may share a name.
func hasKeyOf(all []*x509.Certificate, ca *x509.Certificate) bool {
	return slices.ContainsFunc(all, func(c *x509.Certificate) bool {
		return bytes.Equal(c.RawSubjectPublicKeyInfo, ca.RawSubjectPublicKeyInfo)
	})
}
