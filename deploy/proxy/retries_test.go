package proxy

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// These tests put servers in the members' place that fail at an exact moment.

// standIn returns a server that passes every health check.
func standIn(t *testing.T, serve http.HandlerFunc) *httptest.Server {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/readyz" {
			serve(w, r)
		}
	}))
	t.Cleanup(s.Close)
	return s
}

func addressOf(s *httptest.Server) string { return s.Listener.Addr().String() }

var writeMethods = []string{"PUT", "DELETE", "POST", "PATCH"}

func TestAWriteThatMayHaveBeenAppliedIsNeverSentAgain(t *testing.T) {
	withEach(t, func(t *testing.T, b balancer) {
		for _, failure := range []string{"close", "reset", "half", "504", "503-then-reset"} {
			for _, method := range writeMethods {
				var applied, refused atomic.Int32
				member := standIn(t, func(w http.ResponseWriter, r *http.Request) {
					_, _ = io.Copy(io.Discard, r.Body)
					switch {
					case r.Method == http.MethodGet:
						return
					case failure == "503-then-reset" && refused.Add(1) == 1:
						w.WriteHeader(http.StatusServiceUnavailable)
						return
					}
					if applied.Add(1); failure == "504" {
						http.Error(w, "the member's own words", http.StatusGatewayTimeout)
						return
					}
					conn, _, _ := http.NewResponseController(w).Hijack()
					if failure == "half" {
						fmt.Fprint(conn, "HTTP/1.1 204 No")
					} else if failure != "close" {
						_ = conn.(*net.TCPConn).SetLinger(0)
					}
					_ = conn.Close()
				})
				f := b.start(t, addressOf(member))
				for _, connections := range []string{"new", "used"} {
					applied.Store(0)
					status, answer := f.send(method+" /v1/k", "v")
					isUnknown := status == http.StatusBadGateway || status == broken
					if failure == "504" {
						isUnknown = status == http.StatusGatewayTimeout && strings.Contains(answer, "own words")
					}
					if applied.Load() != 1 || !isUnknown {
						t.Errorf("%s, %s, %s connections: applied %d times, and answered with %d %.80q", method, failure, connections, applied.Load(), status, answer)
					}
					for range 3 {
						f.expect(200, "", "GET /v1/k", "")
					}
				}
			}
		}
	})
}

func TestAnotherMemberGetsAWriteThatHadNoEffect(t *testing.T) {
	withEach(t, func(t *testing.T, b balancer) {
		var allRefuse atomic.Bool
		refuse := func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "too few owners", http.StatusServiceUnavailable)
		}
		dead, stopping := standIn(t, refuse), standIn(t, refuse)
		well := standIn(t, func(w http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); allRefuse.Load() {
				refuse(w, r)
			} else {
				fmt.Fprintf(w, "%s %s %s.", r.Method, r.RequestURI, body)
			}
		})
		f := b.start(t, addressOf(dead), addressOf(stopping), addressOf(well))
		dead.Close()
		for _, body := range []string{"v", strings.Repeat("v", 40<<10), ""} {
			for _, method := range writeMethods {
				request := method + " /v1/p//q/../%2F?w=1"
				f.expect(200, request+" "+body+".", request, body)
			}
		}

		// A request that all members refuse must not take them away from other requests.
		f = b.start(t, addressOf(well))
		allRefuse.Store(true)
		for range 5 {
			f.expect(503, "too few owners", "PUT /v1/k", "v")
		}
		allRefuse.Store(false)
		f.expect(200, "", "PUT /v1/k", "v")
	})
}

// A paused member would otherwise begin the write, or the balancer would send it to another.
func TestTheMemberLearnsThatAClientHasHungUp(t *testing.T) {
	withEach(t, func(t *testing.T, b balancer) {
		clients := make(chan net.Conn, 1)
		learned := make(chan struct{})
		member := standIn(t, func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			_ = (<-clients).Close()
			<-r.Context().Done()
			close(learned)
		})
		client, err := net.Dial("tcp", strings.TrimPrefix(b.start(t, addressOf(member)).url, "http://"))
		must(t, err)
		clients <- client
		fmt.Fprint(client, "PUT /v1/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nv")
		select {
		case <-learned:
		case <-time.After(within):
			t.Error("the connection to the member is still open")
		}
	})
}

func TestAnEventSourceComesAgainWhileNoMemberAnswers(t *testing.T) {
	withEach(t, func(t *testing.T, b balancer) {
		member := standIn(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
		f := b.start(t, addressOf(member))
		const accept = "Accept: text/event-stream"
		for _, path := range []string{"/v1/types/t/buckets/b/changes?from=now", "/v1/changes", "/v1/topics/a.html"} {
			answer, err := f.begin("GET "+path, "", accept)
			must(t, err)
			must(t, answer.Body.Close())
			if got := fmt.Sprint(answer.StatusCode, " ", answer.Header.Get("Content-Type")); got != "200 text/event-stream" {
				t.Errorf("%s: got %s", path, got)
			}
		}
		if status, _ := f.send("GET /v1/buckets/b/keys/changes", "", accept); status == http.StatusOK {
			t.Error("a key that can't be read has the status 200")
		}
	})
}
