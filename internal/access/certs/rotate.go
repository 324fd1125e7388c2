package certs

import (
	"crypto/x509"
	"fmt"
	"time"
)

// A CA is replaced in three steps: Rotate, Renew and Retire. The files of each step have to reach
// all members and clients before the next step. An interrupted step can be repeated.

// Rotate makes a new CA, which issues all further certificates. Every CAFile in the store then
// trusts the new CA and the earlier ones. The old key is kept as ca-SERIAL.key.
func (s *Store) Rotate(lifetime time.Duration) error {
	ca, err := NewCA(lifetime)
	if err != nil {
		return err
	}
	oldKey, err := s.CA.encodeKey()
	if err != nil {
		return err
	}
	newKey, err := ca.encodeKey()
	if err != nil {
		return err
	}
	if err := s.trust(append([]*x509.Certificate{ca.Cert}, s.Trusted...)); err != nil {
		return err
	}
	kept := fmt.Sprintf("ca-%x.key", s.CA.Cert.SerialNumber)
	if err := replace(s.Dir, outputFile{kept, oldKey, private}, outputFile{CAKeyFile, newKey, private}); err != nil {
		return err
	}
	s.CA = ca
	return nil
}

// Renew replaces every certificate in the store by one with the same names and a new key.
func (s *Store) Renew(lifetime time.Duration) error {
	all, err := s.Issued()
	if err != nil {
		return err
	}
	if len(all) == 0 {
		return fmt.Errorf("%s has no certificate to renew: for one that was issued with --out, repeat that command", s.Dir)
	}
	for _, old := range all {
		var pair Pair
		if id := NamedBy(old.Cert); id.IsMember() {
			pair, err = s.CA.Member(id.Members, Hosts(old.Cert), lifetime)
		} else {
			pair, err = s.CA.Client(id.User, lifetime)
		}
		if err == nil {
			_, err = s.Save(pair, old.Dir)
		}
		if err != nil {
			return fmt.Errorf("renewing %s: %w", old.Dir, err)
		}
	}
	return nil
}

// Retire removes the earlier CAs from every CAFile in the store. It fails while a
// certificate in the store depends on one of them.
func (s *Store) Retire() error {
	all, err := s.Issued()
	if err != nil {
		return err
	}
	for _, issued := range all {
		if issued.Cert.CheckSignatureFrom(s.CA.Cert) != nil {
			return fmt.Errorf("the certificate in %s is still from the CA %q: run \"ringctl cert renew\" and distribute the new certificates before retiring that CA",
				issued.Dir, issued.Cert.Issuer.CommonName)
		}
	}
	return s.trust([]*x509.Certificate{s.CA.Cert})
}

// trust writes the given CA certificates into every CAFile in the store.
func (s *Store) trust(trusted []*x509.Certificate) error {
	all, err := s.Issued()
	if err != nil {
		return err
	}
	for _, issued := range all {
		if err := WriteTrusted(issued.Dir, trusted...); err != nil {
			return err
		}
	}
	s.Trusted = trusted
	return WriteTrusted(s.Dir, trusted...)
}
