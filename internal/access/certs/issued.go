package certs

import (
	"crypto/x509"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// A certificate of this package is valid from before it was issued (see backdate). So it states its
// time of issue in the URI ringd://issued/UNIX-MILLISECONDS.
const issuedHost = "issued"

func issuedURI(at time.Time) *url.URL {
	return &url.URL{Scheme: memberScheme, Host: issuedHost, Path: "/" + strconv.FormatInt(at.UnixMilli(), 10)}
}

// issuedAt returns when cert was issued. Without a plausible URI, that is the start of its validity.
// Many CAs set that start too early, which makes a removal revoke more certificates, never fewer.
func issuedAt(cert *x509.Certificate) time.Time {
	for _, u := range cert.URIs {
		if u.Scheme != memberScheme || u.Host != issuedHost {
			continue
		}
		ms, err := strconv.ParseInt(strings.TrimPrefix(u.Path, "/"), 10, 64)
		if at := time.UnixMilli(ms); err == nil && at.Add(-backdate).Unix() == cert.NotBefore.Unix() {
			return at
		}
	}
	return cert.NotBefore
}
