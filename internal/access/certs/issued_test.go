package certs

import (
	"crypto/x509"
	"net/url"
	"testing"
	"time"
)

func TestTimeOfIssue(t *testing.T) {
	start := time.Date(2030, 1, 31, 0, 0, 0, 0, time.UTC)
	own := start.Add(backdate + 5*time.Millisecond)
	for name, row := range map[string]struct {
		uris []*url.URL
		want time.Time
	}{
		"another CA":       {nil, start},
		"ringctl":          {[]*url.URL{issuedURI(own)}, own},
		"an unlikely time": {[]*url.URL{issuedURI(own.Add(time.Hour))}, start},
	} {
		if got := NamedBy(&x509.Certificate{NotBefore: start, URIs: row.uris}).Issued; !got.Equal(row.want) {
			t.Errorf("%s: got %v, want %v", name, got, row.want)
		}
	}
}
