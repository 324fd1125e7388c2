package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"
)

func TestRecommendations(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cluster, err := startCluster(ctx, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()

	var out strings.Builder
	if err := play(ctx, cluster, &out); err != nil {
		t.Fatalf("%v, after:\n%s", err, &out)
	}
	if readme, err := os.ReadFile("README.md"); err != nil || !strings.Contains(string(readme), out.String()+"```") {
		t.Errorf("README.md (error: %v) does not show this story:\n%s", err, &out)
	}

	gateway := httptest.NewServer(newAPI(cluster.Member("api1").Client()))
	defer gateway.Close()
	for _, c := range []struct{ name, path, want string }{
		{"a new viewer gets the best title", "/viewers/dora/recommendations/comedy?n=1", `[{"name":"The Kid","year":1921,"rating":8.3}]`},
		{"fewer than n titles are left", "/viewers/ada/recommendations/horror", `[{"name":"Faust","year":1926,"rating":8.1}]`},
		{"the genre is unknown", "/viewers/ada/recommendations/western", "404 Not Found: the catalog has no such genre"},
		{"n is negative", "/most-watched?n=-1", "400 Bad Request: n must be a number from 0 to 65535"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := request(ctx, http.MethodGet, gateway.URL+c.path)
			if err != nil {
				got = err.Error()
			}
			if got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
