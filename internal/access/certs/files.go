package certs

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringd/ringd/internal/base/textfile"
)

// The names of the files in a directory, as cert-manager writes them.
const (
	CAFile   = "ca.crt"
	CertFile = "tls.crt"
	KeyFile  = "tls.key"
)

// fileBytesMax is the maximum size of a PEM file. An operating system's full CA bundle is about a
// quarter of that.
const fileBytesMax = 1 << 20

// Files names PEM files.
type Files struct {
	// Dir is a directory with CAFile, CertFile and KeyFile. It supplies the files that the other
	// fields leave empty. The directory of a client without a certificate has only CAFile.
	Dir string
	// CA has the certificates of the trusted CAs. Without it, the CAs of the operating system are trusted.
	CA string
	// Cert holds this side's certificate, followed by any intermediate CAs. Key holds its private key.
	Cert, Key string
}

// IsZero reports whether f names no file.
func (f Files) IsZero() bool { return f == Files{} }

// resolve returns f with the files of Dir filled in.
func (f Files) resolve() (Files, error) {
	if f.Dir != "" {
		f.CA = cmp.Or(f.CA, filepath.Join(f.Dir, CAFile))
		cert, key := filepath.Join(f.Dir, CertFile), filepath.Join(f.Dir, KeyFile)
		if f.Cert != "" || f.Key != "" || !missing(cert) || !missing(key) {
			f.Cert = cmp.Or(f.Cert, cert)
			f.Key = cmp.Or(f.Key, key)
		}
	}
	if (f.Cert == "") != (f.Key == "") {
		return f, fmt.Errorf("only %s is given: name both a certificate and its key", cmp.Or(f.Cert, f.Key))
	}
	return f, nil
}

// lacking describes, for an error message, which of the files that a member needs are missing. f
// must be a result of Files.resolve.
func (f Files) lacking() string {
	switch {
	case f.CA == "":
		return "the CA is not given"
	case f.Dir == "":
		return "the certificate and the key are not given"
	}
	return fmt.Sprintf(`%s has neither %s nor %s: "ringctl cert member NAME" writes all three into members/NAME in the CA's directory`,
		f.Dir, CertFile, KeyFile)
}

func missing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// readText returns the text of a file, or nothing if path is empty.
func readText(path string) ([]byte, error) {
	if path == "" {
		return nil, nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(textfile.NewReader(f), fileBytesMax+1))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if len(text) > fileBytesMax {
		return nil, fmt.Errorf("%s has more than %d bytes: too large for a certificate or key file", path, fileBytesMax)
	}
	text = []byte(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)))
	// Files that were joined with cat may have a byte-order mark, or no line break, before a block.
	text = bytes.ReplaceAll(text, []byte("\ufeff"), nil)
	return bytes.ReplaceAll(text, []byte(blockBegins), []byte("\n"+blockBegins)), nil
}

const blockBegins = "-----BEGIN"

// ReadCertificates returns the certificates in a PEM file. There is at least one.
func ReadCertificates(path string) ([]*x509.Certificate, error) {
	text, err := readText(path)
	if err != nil {
		return nil, err
	}
	return parseCertificates(path, text)
}

func parseCertificates(path string, text []byte) ([]*x509.Certificate, error) {
	var all []*x509.Certificate
	// pem.Decode skips a corrupt block silently, so the blocks are counted.
	for range bytes.Count(text, []byte(blockBegins)) {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			return nil, fmt.Errorf("%s has a PEM block that is incomplete or damaged", path)
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		all = append(all, cert)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s has no certificate in PEM format, which begins with -----BEGIN CERTIFICATE-----",
			path)
	}
	return all, nil
}
