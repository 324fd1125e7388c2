// Package s3test is an S3 server in the test's process, with one bucket in memory. It checks no signatures.
// tests/backups runs the same client against a real store.
package s3test

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	// Bucket is the only bucket that exists.
	Bucket = "backups"
	keyID  = "test-key"
	// pageKeys is small, so that listings have several pages.
	pageKeys = 7
)

// Server is a running store.
type Server struct {
	// CredentialsFile has the only access key that the server accepts.
	CredentialsFile string

	endpoint string
	mu       struct {
		sync.Mutex
		objects   map[string]object
		ahead     time.Duration
		retention time.Duration
		intercept func(http.ResponseWriter, *http.Request) bool
	}
}

type object struct {
	content []byte
	stored  time.Time
}

// Start starts a server that ends with the test.
func Start(t testing.TB) *Server {
	s := &Server{CredentialsFile: filepath.Join(t.TempDir(), "credentials")}
	err := os.WriteFile(s.CredentialsFile,
		[]byte("[default]\naws_access_key_id = "+keyID+"\naws_secret_access_key = test-secret\n"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	s.mu.objects = make(map[string]object)
	server := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(server.Close)
	s.endpoint = server.URL
	return s
}

// URL returns the location of a prefix in a bucket.
func (s *Server) URL(bucket, prefix string) string {
	return fmt.Sprintf("s3://%s/%s?endpoint=%s", bucket, prefix, s.endpoint)
}

// Intercept passes each request to f first, which returns true if it has responded. A nil f removes
// the interceptor.
func (s *Server) Intercept(f func(http.ResponseWriter, *http.Request) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.intercept = f
}

// Advance moves the server's clock.
func (s *Server) Advance(by time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.ahead += by
}

// Retain has the server refuse to overwrite or delete objects below an age, as a retention policy does.
func (s *Server) Retain(age time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.retention = age
}

func (s *Server) isRetained(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	o, ok := s.mu.objects[key]
	return ok && s.mu.retention > 0 && s.ageLocked(o) < s.mu.retention
}

// Expire deletes the objects above an age, as a lifecycle rule does.
func (s *Server) Expire(age time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.mu.objects, func(_ string, o object) bool { return s.ageLocked(o) > age })
}

func (s *Server) ageLocked(o object) time.Duration { return time.Since(o.stored) + s.mu.ahead }

// Keys returns the sorted keys that contain a text.
func (s *Server) Keys(containing string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.mu.objects)), func(key string) bool {
		return !strings.Contains(key, containing)
	})
}

// Change replaces an object by what f makes of a copy of it. If f returns nil, the object is deleted.
func (s *Server) Change(key string, f func([]byte) []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := s.mu.objects[key]
	o.content = f(slices.Clone(o.content))
	if o.content == nil {
		delete(s.mu.objects, key)
	} else {
		s.mu.objects[key] = o
	}
}

// Refuse answers with an error of S3.
func Refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>refused by the test</Message></Error>", code)
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	intercept := s.mu.intercept
	s.mu.Unlock()
	bucket, key, _ := strings.Cut(r.URL.Path[1:], "/")
	switch {
	case intercept != nil && intercept(w, r):
	case !strings.Contains(r.Header.Get("Authorization"), "Credential="+keyID+"/"):
		Refuse(w, http.StatusForbidden, "InvalidAccessKeyId")
	case bucket != Bucket:
		Refuse(w, http.StatusNotFound, "NoSuchBucket")
	case r.URL.Query().Has("location"):
		fmt.Fprint(w, "<LocationConstraint/>")
	case key == "":
		s.list(w, r.URL.Query().Get("prefix"), r.URL.Query().Get("continuation-token"))
	case r.Method != http.MethodGet && s.isRetained(key):
		Refuse(w, http.StatusForbidden, "RetentionPolicyNotMet")
	case r.Method == http.MethodPut:
		s.put(w, r, key)
	case r.Method == http.MethodDelete:
		s.Change(key, func([]byte) []byte { return nil })
		w.WriteHeader(http.StatusNoContent)
	default:
		s.get(w, r, key)
	}
}

func (s *Server) put(w http.ResponseWriter, r *http.Request, key string) {
	var body io.Reader = r.Body
	if strings.HasPrefix(r.Header.Get("X-Amz-Content-Sha256"), "STREAMING-") {
		body = httputil.NewChunkedReader(body)
	}
	content, err := io.ReadAll(body)
	if err != nil {
		Refuse(w, http.StatusBadRequest, "IncompleteBody")
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.objects[key] = object{content, time.Now().Add(s.mu.ahead).UTC().Truncate(time.Second)}
}

func (s *Server) get(w http.ResponseWriter, r *http.Request, key string) {
	s.mu.Lock()
	o, ok := s.mu.objects[key]
	s.mu.Unlock()
	if !ok {
		Refuse(w, http.StatusNotFound, "NoSuchKey")
		return
	}
	http.ServeContent(w, r, "", o.stored, bytes.NewReader(o.content))
}

// list answers ListObjectsV2 with the delimiter "/".
func (s *Server) list(w http.ResponseWriter, prefix, after string) {
	type entry struct {
		Key          string
		Size         int
		LastModified time.Time
	}
	var page struct {
		XMLName               xml.Name `xml:"ListBucketResult"`
		IsTruncated           bool
		NextContinuationToken string
		Contents              []entry
		CommonPrefixes        []struct{ Prefix string }
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(s.mu.objects)) {
		rest, ok := strings.CutPrefix(key, prefix)
		name := prefix + strings.SplitAfter(rest, "/")[0]
		if !ok || name <= after {
			continue
		}
		page.IsTruncated = len(page.Contents)+len(page.CommonPrefixes) == pageKeys
		if page.IsTruncated {
			page.NextContinuationToken = after
			break
		}
		after = name
		if strings.HasSuffix(name, "/") {
			page.CommonPrefixes = append(page.CommonPrefixes, struct{ Prefix string }{name})
		} else {
			page.Contents = append(page.Contents, entry{key, len(s.mu.objects[key].content), s.mu.objects[key].stored})
		}
	}
	_ = xml.NewEncoder(w).Encode(page) // the client has hung up
}
