package main

import (
	"context"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestCrawler(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cluster, err := startCluster(ctx, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	c := cluster.Member("m2").Client()

	t.Run("every page is crawled although a fetcher crashes", func(t *testing.T) {
		var out strings.Builder
		if err := play(ctx, cluster, &out); err != nil {
			t.Fatalf("%v, after:\n%s", err, &out)
		}
		const want = `
  zoo, within its rate: map[/:200 /birds:200 /cats:200 /lions:200 /owls:200]
  blog, within its rate: map[/:200 /1:200 /2:200 /3:200 /gone:404]
  ads, to which both link: 0 requests
`
		if !strings.HasSuffix(out.String(), want) {
			t.Errorf("the story is:\n%s\nIt should end with:%s", &out, want)
		}
	})

	t.Run("a redirect to another host is not followed", func(t *testing.T) {
		other := startWebsite("other", nil, func(*website, *http.Request) { t.Error("the other host has got a request") })
		defer other.Close()
		moved := httptest.NewServer(http.RedirectHandler(other.URL+"/new", http.StatusFound))
		defer moved.Close()
		if _, err := crawl.Call(ctx, c, moved.URL, struct{}{}); err != nil {
			t.Fatal(err)
		}
		if done, err := awaitEnd(ctx, c, moved.URL); err != nil || !maps.Equal(done, map[string]int{"/": http.StatusFound}) {
			t.Errorf("got %v, %v; want only the redirect", done, err)
		}
	})

	t.Run("surplus offers don't raise the rate", func(t *testing.T) {
		w := startWebsite("site", map[string][]string{"/": {"/a", "/b", "/c"}}, func(*website, *http.Request) {})
		defer w.Close()
		began := time.Now()
		if _, err := crawl.Call(ctx, c, w.URL, struct{}{}); err != nil {
			t.Fatal(err)
		}
		// The offers come as they would from further copies of the site's entity.
		var offers sync.WaitGroup
		for range 8 {
			offers.Go(func() { _, _ = offer.Call(ctx, c, w.URL, struct{}{}) })
		}
		offers.Wait()
		if done, err := awaitEnd(ctx, c, w.URL); err != nil || len(done) != 4 {
			t.Errorf("got %v, %v; want four pages", done, err)
		}
		if err := w.checkRate(began); err != nil {
			t.Error(err)
		}
	})
}
