package main

import (
	"bufio"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ringd/ringd/devcluster"
)

func TestAVisitorSeesEarlierAndLaterVotes(t *testing.T) {
	cluster, err := devcluster.Start(t.Context(), devcluster.Config{Dir: t.TempDir(), Members: devcluster.Alike(1, polls)})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	site := httptest.NewServer(newSite("m1", cluster.Member("m1").Client()))
	defer site.Close()
	post := func(choice string, want int) {
		w := httptest.NewRecorder()
		if site.Config.Handler.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/votes/"+choice, nil)); w.Code != want {
			t.Fatalf("a vote for %s: %d %s", choice, w.Code, w.Body)
		}
	}
	post("pizza", http.StatusOK)
	events, err := (&http.Client{Timeout: time.Minute}).Get(site.URL + "/votes")
	if err != nil {
		t.Fatal(err)
	}
	defer events.Body.Close()
	post("stones", http.StatusNotFound)
	post("salad", http.StatusOK)
	lines := bufio.NewScanner(events.Body)
	for _, want := range []string{`data: {"pizza":1}`, `data: {"pizza":1,"salad":1}`} {
		for lines.Text() != want {
			if !lines.Scan() {
				t.Fatalf("the events lack %s: %v", want, lines.Err())
			}
		}
	}
}
