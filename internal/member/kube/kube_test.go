package kube_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/member/kube"
	"github.com/ringd/ringd/internal/testing/kubemock"
)

func TestOpen(t *testing.T) {
	api := kubemock.Start(t, "my-ringd", 3)
	pod, err := kube.Open("my-ringd-12", api.Addr, api.AccountDir)
	if err != nil || pod.Namespace != "test" || pod.Set != "my-ringd" || pod.Ordinal != 12 {
		t.Errorf("got %+v, %v", pod, err)
	}
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	for _, c := range []struct{ name, api, dir, says string }{
		{"", api.Addr, api.AccountDir, "not the name"},
		{"ringd", api.Addr, api.AccountDir, "not the name"},
		{"ringd-01", api.Addr, api.AccountDir, "not the name"},
		{"a/b-1", api.Addr, api.AccountDir, "not the name"},
		{"ringd-0", "", api.AccountDir, "the process is not running in a pod"},
		{"ringd-0", api.Addr, t.TempDir(), "mounted service account"},
	} {
		if _, err := kube.Open(c.name, c.api, c.dir); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestStatefulSet(t *testing.T) {
	api := kubemock.Start(t, "ringd", 3)
	pod, err := kube.Open("ringd-0", api.Addr, api.AccountDir)
	if err != nil {
		t.Fatal(err)
	}
	api.SetToken("renewed")
	for _, c := range []struct {
		code           int
		body           string
		want           kube.StatefulSet
		fails, refused bool
	}{
		{code: 200, body: `{"kind":"StatefulSet","spec":{"replicas":3,"ordinals":{"start":2}}}`, want: kube.StatefulSet{Replicas: 3, First: 2}},
		{code: 200, body: `{"kind":"StatefulSet","spec":{"replicas":0}}`},
		{code: 200, body: `{"kind":"StatefulSet","metadata":{"deletionTimestamp":"2030-01-01T00:00:00Z"},"spec":{"replicas":3}}`, want: kube.StatefulSet{Deleted: true}},
		{code: 404, body: `{"kind":"Status"}`, want: kube.StatefulSet{Deleted: true}},
		// None of these may pass for a StatefulSet without replicas.
		{code: 404, body: "not found", fails: true},
		{code: 200, body: `{"kind":"StatefulSet"}`, fails: true},
		{code: 200, body: `{"kind":"StatefulSet","spec":{"replicas":`, fails: true},
		{code: 500, body: `{"kind":"Status"}`, fails: true},
		{code: http.StatusUnauthorized, fails: true, refused: true},
		{code: http.StatusForbidden, fails: true, refused: true},
	} {
		api.Answer(c.code, c.body)
		got, err := pod.StatefulSet(t.Context())
		if got != c.want || (err != nil) != c.fails || errors.Is(err, kube.ErrRefused) != c.refused {
			t.Errorf("%d %s: got %+v, %v", c.code, c.body, got, err)
		}
	}

	before := pod.NamespaceDeleted(t.Context())
	if api.DeleteNamespace(); before || !pod.NamespaceDeleted(t.Context()) {
		t.Error("the deletion of the namespace is seen too early, or not at all")
	}
	if err := os.WriteFile(filepath.Join(api.AccountDir, "ca.crt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := pod.StatefulSet(t.Context()); err == nil || !strings.Contains(err.Error(), "no certificate") {
		t.Errorf("without a CA: %v", err)
	}
}

func TestHasPlace(t *testing.T) {
	for ordinal, want := range []bool{false, true, true, false} {
		if got := (kube.StatefulSet{Replicas: 2, First: 1}).HasPlace(ordinal); got != want {
			t.Errorf("ordinal %d: %v", ordinal, got)
		}
	}
}
