package certs

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// CAKeyFile is the name of the CA's key in a Store.
const CAKeyFile = "ca.key"

// The subdirectories of a Store. Each has a directory for every certificate.
const membersDir, clientsDir = "members", "clients"

// Store is a directory with a CA and the certificates that it has issued. It never overwrites or
// removes the key of a CA.
type Store struct {
	Dir string
	// CA is the CA that issues new certificates.
	CA *CA
	// Trusted has the contents of CAFile: the certificate of CA and, during a rotation, that of the old CA.
	Trusted []*x509.Certificate
}

// CreateStore makes a new CA in dir. The error is an fs.ErrExist if dir has a CA already.
func CreateStore(dir string, lifetime time.Duration) (*Store, error) {
	ca, err := NewCA(lifetime)
	if err != nil {
		return nil, err
	}
	key, err := ca.encodeKey()
	if err != nil {
		return nil, err
	}
	if err := (outputFile{CAKeyFile, key, private}).create(dir); err != nil {
		return nil, err
	}
	if err := (outputFile{CAFile, encodeCertificates(ca.Cert), public}).create(dir); err != nil {
		_ = os.Remove(filepath.Join(dir, CAKeyFile)) // the key that was just made
		return nil, err
	}
	return &Store{Dir: dir, CA: ca, Trusted: []*x509.Certificate{ca.Cert}}, nil
}

// OpenStore reads the CA in dir. The error is an fs.ErrNotExist if there is none.
func OpenStore(dir string) (*Store, error) {
	certPath, keyPath := filepath.Join(dir, CAFile), filepath.Join(dir, CAKeyFile)
	trusted, certErr := ReadCertificates(certPath)
	key, keyErr := readText(keyPath)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return nil, err
	}
	for _, cert := range trusted {
		if pair, err := tls.X509KeyPair(encodeCertificates(cert), key); err == nil && cert.IsCA {
			return &Store{Dir: dir, CA: &CA{Pair{cert, pair.PrivateKey}}, Trusted: trusted}, nil
		}
	}
	return nil, fmt.Errorf("%s is not the unencrypted key of a CA in %s", keyPath, certPath)
}

// Save writes a certificate with its key and the trusted CAs into dir, and returns dir. If dir is
// empty, Save uses members/NAME or clients/USER in the store.
func (s *Store) Save(p Pair, dir string) (string, error) {
	if dir == "" {
		id := NamedBy(p.Cert)
		kind, name := clientsDir, id.User
		if id.IsMember() {
			kind = membersDir
			name = strings.ReplaceAll(strings.Join(id.Members, ","), "*", "all")
		}
		if name == "." || !filepath.IsLocal(name) || filepath.Base(name) != name {
			return "", fmt.Errorf("%q can't be the name of a directory: choose the certificate's directory with --out", name)
		}
		dir = filepath.Join(s.Dir, kind, name)
	}
	if !missing(filepath.Join(dir, CAKeyFile)) {
		return "", fmt.Errorf("%s has the key of a CA, which members and clients must not get: use another directory",
			dir)
	}
	return dir, p.Write(dir, s.Trusted...)
}

// IssuedCert is a member's or client's certificate in a Store.
type IssuedCert struct {
	Dir  string
	Cert *x509.Certificate
}

// Issued returns the certificates of members and clients in the store.
func (s *Store) Issued() ([]IssuedCert, error) {
	paths, err := issuedFiles(s.Dir)
	if err != nil {
		return nil, err
	}
	all := make([]IssuedCert, len(paths))
	for i, path := range paths {
		chain, err := ReadCertificates(path)
		if err != nil {
			return nil, err
		}
		all[i] = IssuedCert{filepath.Dir(path), chain[0]}
	}
	return all, nil
}

func issuedFiles(dir string) (paths []string, err error) {
	for _, kind := range []string{membersDir, clientsDir} {
		entries, err := os.ReadDir(filepath.Join(dir, kind))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			if path := filepath.Join(dir, kind, e.Name(), CertFile); !e.Type().IsRegular() && !missing(path) {
				paths = append(paths, path)
			}
		}
	}
	return paths, nil
}

// FilesIn returns the files with certificates in the directory of a store, a member or a client.
func FilesIn(dir string) ([]string, error) {
	paths := []string{filepath.Join(dir, CAFile)}
	if own := filepath.Join(dir, CertFile); !missing(own) {
		paths = append(paths, own)
	}
	issued, err := issuedFiles(dir)
	return append(paths, issued...), err
}
