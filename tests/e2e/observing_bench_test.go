package e2e

import (
	"context"
	"flag"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/proctest"
)

var unobserved = flag.String("unobserved", "", "for BenchmarkObserving: a ringd from before the monitor, to compare with")

// BenchmarkObserving runs "ringctl bench" against two clusters at the same time. They compete for the cores on equal terms,
// so changes of the machine's speed affect both alike. In turn, they would hide a difference of a few percent.
//
// One cluster is observed in every way: it sends traces, and is
// scraped and shown on a page. In the other, all that can be switched off is off. With -unobserved, the other runs a program
// that has no monitor at all. The metrics are the median, the least and the greatest ratio of the throughputs.
func BenchmarkObserving(b *testing.B) {
	collector := proctest.StartCollector(b)
	on, other := proctest.Start(b, 3, "--trace-endpoint", collector.URL), proctest.Args("--slow-request", "0")
	if *unobserved != "" {
		other = proctest.Program(*unobserved)
	}
	off := proctest.StartWith(b, 3, other)
	for _, mix := range []string{"put=100", "get=100"} {
		b.Run(mix, func(b *testing.B) {
			var ratios []float64
			defer watch(b, on)()
			for range *pairs {
				var with, without float64
				var both sync.WaitGroup
				both.Go(func() { with = benchRate(b, on, mix) })
				both.Go(func() { without = benchRate(b, off, mix) })
				both.Wait()
				ratios = append(ratios, with/without)
			}
			b.Logf("ratios: %.2f", ratios)
			reportRatios(b, "with/without", ratios)
		})
	}
	if len(collector.Spans()) == 0 {
		b.Error("nothing was traced")
	}
}

// watch makes the calls of an open page every two seconds, and scrapes one member each time, until stop is called.
func watch(b *testing.B, c *proctest.Cluster) (stop func()) {
	ctx, cancel := context.WithCancel(b.Context())
	fetch := func(method string, m *proctest.Process, path, body string) {
		r, _ := http.NewRequestWithContext(ctx, method, "http://"+m.At.HTTP+path, strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		if response, err := http.DefaultClient.Do(r); err == nil {
			_, _ = io.Copy(io.Discard, response.Body)
			if _ = response.Body.Close(); response.StatusCode != http.StatusOK {
				b.Errorf("%s: %s", path, response.Status)
			}
		} else if ctx.Err() == nil {
			b.Error(err)
		}
	}
	var running sync.WaitGroup
	running.Go(func() {
		ticker := time.NewTicker(2 * time.Second)
		defer ticker.Stop()
		for i := 0; ; i++ {
			select {
			case <-ticker.C:
			case <-ctx.Done():
				return
			}
			fetch("GET", c.Members[i%len(c.Members)], "/metrics", "")
			for method, body := range map[string]string{
				"Admin/Status": "{}", "Monitor/Overview": `{"historySeconds":20}`, "Monitor/Top": "{}", "Monitor/Events": `{"limit":1}`,
			} {
				fetch("POST", c.Members[0], "/ui/rpc/ringd.v1."+method, body)
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
