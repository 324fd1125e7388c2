package objects

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/s3test"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, location string, c Credentials) Store {
	t.Helper()
	s, err := Open(location, c)
	check(t, err)
	t.Cleanup(s.Close)
	return s
}

func TestStoresAgree(t *testing.T) {
	server := s3test.Start(t)
	for name, location := range map[string]string{
		"directory": filepath.Join(t.TempDir(), "new"), "prefix": server.URL(s3test.Bucket, "a/b c/"), "bucket": s3test.Start(t).URL(s3test.Bucket, ""),
	} {
		t.Run(name, func(t *testing.T) {
			s, ctx := open(t, location, Credentials{File: server.CredentialsFile}), t.Context()
			listing := func(folder string) (text string) {
				entries, err := s.List(ctx, folder)
				check(t, err)
				for _, e := range entries {
					if e.IsFolder {
						text += e.Name + "/ "
					} else if text += fmt.Sprintf("%s:%d ", e.Name, e.Size); time.Since(e.Stored).Abs() > time.Hour {
						t.Errorf("%s was stored at %v", e.Name, e.Stored)
					}
				}
				return text
			}
			for _, name := range strings.Fields("f/9 f/8 f/7 f/6 f/5 f/4 f/3 f/2 f/1 f/0/x g") {
				check(t, s.Put(ctx, name, []byte("old")))
			}
			check(t, s.Put(ctx, "g", []byte("0123456789")))
			check(t, errors.Join(s.Delete(ctx, "f/5"), s.Delete(ctx, "f/5")))
			if got := listing("") + "| " + listing("f") + "| " + listing("none"); got != "f/ g:10 | 0/ 1:3 2:3 3:3 4:3 6:3 7:3 8:3 9:3 | " {
				t.Errorf("listed %s", got)
			}
			for offset, want := range map[int64]string{0: "0123", 6: "6789", 8: "89", 10: "", 20: ""} {
				p := make([]byte, 4)
				if n, err := s.Read(ctx, "g", offset, p); err != nil || string(p[:n]) != want {
					t.Errorf("from %d: %q, %v", offset, p[:n], err)
				}
			}
			if _, err := s.Read(ctx, "f/5", 0, make([]byte, 1)); !errors.Is(err, ErrNotFound) {
				t.Errorf("a deleted object: %v", err)
			}
		})
	}
}

func TestWrongURLsAreRefusedWithoutTheirSecrets(t *testing.T) {
	for location, want := range map[string]string{
		"":                                     "name a directory",
		"s3:/bucket/x":                         "must look like",
		"s3://":                                "must look like",
		"gs://bucket/x":                        "must look like",
		"https://host/bucket":                  "must look like",
		"s3://host:9000/bucket":                "begin with the bucket",
		"s3://id:SECRET@bucket/x":              "can't have credentials",
		"s3://id:SEC/SECRET@bucket/x":          "can't have credentials",
		"s3://bucket/x?sse=yes":                "sse=AES256 or",
		"s3://bucket/x?sse-kms-key-id=k":       "needs sse=aws:kms",
		"s3://b/x":                             `the bucket "b"`,
		"s3://bucket/a/../b":                   "the prefix",
		"s3://bucket/x?secret_key=SECRET":      `option "secret_key"`,
		"s3://bucket/x?endpoint=host:9000":     "needs an endpoint like",
		"s3://bucket/x?endpoint=http://host/b": "needs an endpoint like",
		"s3://bucket/x?endpoint=":              "needs an endpoint like",
	} {
		if _, err := Open(location, Credentials{}); !strings.Contains(fmt.Sprint(err), want) || strings.Contains(fmt.Sprint(err), "SECRET@") || strings.Contains(fmt.Sprint(err), "=SECRET") {
			t.Errorf("%s: %v", location, err)
		}
	}
}

func TestCredentials(t *testing.T) {
	server := s3test.Start(t)
	// The library takes the address of the metadata service from this variable.
	var asked atomic.Bool
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked.Store(true) }))
	defer service.Close()
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", service.URL)
	broken := filepath.Join(t.TempDir(), "broken")
	check(t, os.WriteFile(broken, []byte("HUSH\n"), 0o600))
	for _, c := range []struct{ file, id, secret, want string }{
		{server.CredentialsFile, "other", "x", "<nil>"},
		{"", "test-key", "x", "<nil>"},
		{"", "other", "x", "does not know the id"},
		{"", "test-key", "", "only one of"},
		{"", "", "", "needs credentials"},
		{broken, "test-key", "x", "must have the line [default]"},
		{"[default]\naws_secret_access_key = HUSH", "", "", "not its text"},
		{broken + "-not", "test-key", "x", "no such file"},
	} {
		t.Setenv("AWS_ACCESS_KEY_ID", c.id)
		t.Setenv("AWS_SECRET_ACCESS_KEY", c.secret)
		s, err := Open(server.URL(s3test.Bucket, "x"), Credentials{File: c.file})
		if err == nil {
			_, err = s.List(t.Context(), "")
			s.Close()
		}
		if text := fmt.Sprint(err); !strings.Contains(text, c.want) || strings.Contains(text, "HUSH") {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if asked.Load() {
		t.Error("the metadata service was asked")
	}
}

// Callers take ErrNotFound and a short read for damage, and an empty list for the truth.
func TestFailuresDontLookLikeAnswers(t *testing.T) {
	server := s3test.Start(t)
	credentials, p := Credentials{File: server.CredentialsFile}, make([]byte, 4)
	if _, err := open(t, server.URL("other", "x"), credentials).Read(t.Context(), "a", 0, p); errors.Is(err, ErrNotFound) || !strings.Contains(fmt.Sprint(err), "the bucket does not exist") {
		t.Errorf("a wrong bucket: %v", err)
	}
	s := open(t, server.URL(s3test.Bucket, "x"), credentials)
	check(t, s.Put(t.Context(), "a", []byte("0123")))
	for breaks, want := range map[int32]string{2: "4 <nil>", attemptsMax: "was interrupted"} {
		var calls atomic.Int32
		server.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
			if calls.Add(1) > breaks {
				return false
			}
			w.Header().Set("Content-Length", "4")
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			fmt.Fprint(w, "01")
			return true
		})
		if got := fmt.Sprint(s.Read(t.Context(), "a", 0, p)); !strings.Contains(got, want) {
			t.Errorf("after %d broken answers: %s", breaks, got)
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if entries, err := s.List(ended, ""); err == nil {
		t.Errorf("an interrupted listing returns %v", entries)
	}
}

func TestCredentialsThatBreakLaterAreNotQuoted(t *testing.T) {
	server := s3test.Start(t)
	s := open(t, server.URL(s3test.Bucket, "x"), Credentials{File: server.CredentialsFile})
	check(t, s.Put(t.Context(), "a", []byte("a")))
	check(t, os.WriteFile(server.CredentialsFile, []byte("[default]\naws_secret_access_key HUSH\n"), 0o600))
	text := fmt.Sprint(s.Put(t.Context(), "b", []byte("b")))
	if strings.Contains(text, "HUSH") || !strings.Contains(text, "must have the line") {
		t.Errorf("got %s", text)
	}
}

func TestRequiredServerSideEncryption(t *testing.T) {
	server := s3test.Start(t)
	for _, c := range []struct{ options, required, want string }{
		{"", "AES256 ", "add sse=AES256"},
		{"&sse=AES256", "AES256 ", "<nil>"},
		{"&sse=aws:kms", "aws:kms ", "<nil>"},
		{"&sse=aws:kms&sse-kms-key-id=arn:aws:kms:r:1:key/k", "aws:kms arn:aws:kms:r:1:key/k", "<nil>"},
	} {
		server.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
			asked := r.Header.Get("X-Amz-Server-Side-Encryption") + " " + r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id")
			isRefused := r.Method == http.MethodPut && asked != c.required
			if isRefused {
				s3test.Refuse(w, http.StatusForbidden, "AccessDenied")
			}
			return isRefused
		})
		s := open(t, server.URL(s3test.Bucket, "x")+c.options, Credentials{File: server.CredentialsFile})
		if err := s.Put(t.Context(), "a", []byte("a")); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestACallThatEndsWhileItIsThrottledSaysSo(t *testing.T) {
	server := s3test.Start(t)
	s := open(t, server.URL(s3test.Bucket, "x")+"&region=r", Credentials{File: server.CredentialsFile})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var attempts atomic.Int32
	server.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		if attempts.Add(1) == 2 {
			cancel()
		}
		s3test.Refuse(w, http.StatusServiceUnavailable, "SlowDown")
		return true
	})
	if _, err := s.Read(ctx, "a", 0, make([]byte, 1)); !errors.Is(err, ErrBusy) {
		t.Errorf("got %v", err)
	}
}
