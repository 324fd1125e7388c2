// Package kube reads the desired state of a member's StatefulSet from the Kubernetes API. It uses
// the pod's service account, and never writes.
package kube

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// AccountDir is where Kubernetes mounts the files of a pod's service account: token, ca.crt and namespace.
const AccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"

const (
	// answerWithin is the timeout for a request to the Kubernetes API server. A working API server
	// answers within milliseconds.
	answerWithin = 5 * time.Second
	// answerBytesMax limits the size of an API server response. Kubernetes stores no object above 1.5 MiB.
	answerBytesMax = 4 << 20
)

// ErrRefused says that the API server does not know the service account, or that the account lacks permission.
var ErrRefused = errors.New("the API server refuses the pod's service account")

var errNotFound = errors.New("not found")

// Pod is a pod of a StatefulSet. It is safe for concurrent use.
type Pod struct {
	// Namespace and Set name the StatefulSet.
	Namespace, Set string
	// Ordinal is the number at the end of the pod's name.
	Ordinal int

	api, accountDir string
}

var podName = regexp.MustCompile(`^([a-z0-9][a-z0-9.-]*)-(0|[1-9][0-9]{0,8})$`)

// SplitName splits a pod's name into the name of its StatefulSet and its ordinal. It reports false
// if the name does not have that form.
func SplitName(name string) (set string, ordinal int, ok bool) {
	parts := podName.FindStringSubmatch(name)
	if parts == nil {
		return "", 0, false
	}
	ordinal, _ = strconv.Atoi(parts[2]) // can't fail: podName allows at most nine digits
	return parts[1], ordinal, true
}

// Open returns the named pod. It checks the files of the service account, and sends no request. api
// is the host:port of the API server. If api or accountDir is empty, Open uses the in-cluster
// default.
func Open(name, api, accountDir string) (*Pod, error) {
	p := &Pod{api: api, accountDir: cmp.Or(accountDir, AccountDir)}
	var ok bool
	p.Set, p.Ordinal, ok = SplitName(name)
	if !ok {
		return nil, fmt.Errorf("%q is not the name of a StatefulSet's pod, such as ringd-0", name)
	}
	if api == "" {
		host := os.Getenv("KUBERNETES_SERVICE_HOST")
		port := os.Getenv("KUBERNETES_SERVICE_PORT")
		if host == "" || port == "" {
			return nil, errors.New("KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set, so the process is not running in a pod")
		}
		p.api = net.JoinHostPort(host, port)
	}
	var err error
	p.Namespace, err = p.accountFile("namespace")
	if err == nil {
		_, _, err = p.credentials()
	}
	if err != nil {
		return nil, fmt.Errorf("the pod needs a mounted service account (automountServiceAccountToken): %w", err)
	}
	return p, nil
}

// StatefulSet is the desired state of a StatefulSet.
type StatefulSet struct {
	// Deleted is true if the StatefulSet is gone or being deleted. The other fields are 0 then.
	Deleted bool
	// Replicas is the number of pods, and First the lowest of their ordinals.
	Replicas, First int
}

// HasPlace reports whether the StatefulSet includes the pod with the given ordinal.
func (s StatefulSet) HasPlace(ordinal int) bool {
	return s.First <= ordinal && ordinal < s.First+s.Replicas
}

// apiObject is a StatefulSet, namespace, node or error from the Kubernetes API, reduced to the
// fields that this package reads.
type apiObject struct {
	Kind     string
	Message  string
	Metadata struct {
		DeletionTimestamp string
		Labels            map[string]string
	}
	Spec struct {
		Replicas *int
		Ordinals struct{ Start int }
	}
}

// StatefulSet reads the pod's StatefulSet. The error may wrap ErrRefused.
func (p *Pod) StatefulSet(ctx context.Context) (StatefulSet, error) {
	o, err := p.get(ctx, "/apis/apps/v1/namespaces/"+p.Namespace+"/statefulsets/"+p.Set)
	switch {
	case errors.Is(err, errNotFound), err == nil && o.Metadata.DeletionTimestamp != "":
		return StatefulSet{Deleted: true}, nil
	case err == nil && (o.Kind != "StatefulSet" || o.Spec.Replicas == nil):
		err = errors.New("the API server's response is not a StatefulSet")
	case err == nil:
		return StatefulSet{Replicas: *o.Spec.Replicas, First: o.Spec.Ordinals.Start}, nil
	}
	return StatefulSet{}, fmt.Errorf("reading the StatefulSet %s/%s: %w", p.Namespace, p.Set, err)
}

// NamespaceDeleted reports whether the pod's namespace is known to be being deleted. The
// StatefulSet does not show that, because Kubernetes deletes the pods of a namespace first. Without
// the right to get the namespace, the result is false.
func (p *Pod) NamespaceDeleted(ctx context.Context) bool {
	o, err := p.get(ctx, "/api/v1/namespaces/"+p.Namespace)
	return err == nil && o.Metadata.DeletionTimestamp != ""
}

func (p *Pod) get(ctx context.Context, path string) (o apiObject, err error) {
	token, roots, err := p.credentials()
	if err != nil {
		return o, err
	}
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	target := url.URL{Scheme: "https", Host: p.api, Path: path}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return o, err
	}
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Accept", "application/json")
	// A bare transport uses no proxy and follows no redirect, so the token goes only to the API server.
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	answer, err := transport.RoundTrip(request)
	if err != nil {
		return o, err
	}
	defer answer.Body.Close()
	err = json.NewDecoder(io.LimitReader(answer.Body, answerBytesMax)).Decode(&o)
	switch code := answer.StatusCode; {
	case code == http.StatusOK:
		return o, err
	case code == http.StatusNotFound && o.Kind == "Status": // A proxy's own 404 says nothing about the object.
		return o, errNotFound
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		return o, fmt.Errorf("%w: %d %.300q", ErrRefused, code, o.Message)
	}
	return o, fmt.Errorf("the API server returned status %d %.300q", answer.StatusCode, o.Message)
}

// credentials reads the token and the trusted CAs. Kubernetes replaces both files while the pod runs.
func (p *Pod) credentials() (token string, roots *x509.CertPool, err error) {
	pem, err := p.accountFile("ca.crt")
	if err != nil {
		return "", nil, err
	}
	roots = x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(pem)) {
		return "", nil, fmt.Errorf("%s has no certificate", filepath.Join(p.accountDir, "ca.crt"))
	}
	token, err = p.accountFile("token")
	return token, roots, err
}

func (p *Pod) accountFile(name string) (string, error) {
	content, err := os.ReadFile(filepath.Join(p.accountDir, name))
	return strings.TrimSpace(string(content)), err
}
