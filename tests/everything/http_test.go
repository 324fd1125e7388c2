package everything

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/testing/proctest"
)

// login returns the TLS configuration that logs in with a user's certificate.
func (w *world) login(user string) (*tls.Config, error) {
	dir := w.ca.ClientDir(user)
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AddCert(w.ca.Cert)
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}, nil
}

// webClient returns a client of HTTP that logs in with a user's certificate, and keeps no connections.
func (w *world) webClient(user string) (*http.Client, error) {
	login, err := w.login(user)
	if err != nil {
		return nil, err
	}
	return &http.Client{Transport: &http.Transport{TLSClientConfig: login, DisableKeepAlives: true}}, nil
}

// anyMember returns a random member that runs.
func (w *world) anyMember() *proctest.Process {
	running := slices.DeleteFunc(slices.Clone(w.Members), func(m *proctest.Process) bool { return !m.Running() })
	return running[rand.N(len(running))]
}

// url returns the URL of the feature's bucket at a member.
func (p *place) url(m *proctest.Process) string {
	return "https://" + m.At.HTTP + "/v1/types/" + p.feature.bucketType + "/buckets/" + p.name()
}

// webRequest is a request over HTTP.
type webRequest struct {
	method, url, body string
	header            http.Header
}

// open returns the body of the answer, or an error unless its status is 2xx.
func (r webRequest) open(ctx context.Context, web *http.Client) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, r.method, r.url, strings.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	maps.Copy(request.Header, r.header)
	response, err := web.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode/100 == 2 {
		return response.Body, nil
	}
	defer response.Body.Close()
	why, _ := io.ReadAll(response.Body) // the status is the error
	return nil, fmt.Errorf("%s %s: %s %s", request.Method, r.url, response.Status, why)
}

// send is like open, and reads the whole answer.
func (r webRequest) send(ctx context.Context, web *http.Client) (string, error) {
	body, err := r.open(ctx, web)
	if err != nil {
		return "", err
	}
	defer body.Close()
	answer, err := io.ReadAll(body)
	return string(answer), err
}
