package benching

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/fakecluster"
	"github.com/ringd/ringd/internal/testing/proctest"
)

func TestCPU(t *testing.T) {
	var members []*ringdv1.Member
	for name, metrics := range map[string]string{
		"node0": "# TYPE process_cpu_seconds_total counter\nprocess_cpu_seconds_total 12.34\nprocess_open_fds 1\n",
		"large": "process_cpu_seconds_total 1.5e+06\n",
		"other": "process_open_fds 1\n",
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/metrics" {
				fmt.Fprint(w, metrics)
			}
		}))
		defer s.Close()
		members = append(members, &ringdv1.Member{Name: name, HttpAddress: strings.TrimPrefix(s.URL, "http://")})
	}
	members = append(members, &ringdv1.Member{Name: "away", HttpAddress: "127.0.0.1:1"})
	c, err := client.Dial(t.Context(), fakecluster.New(t, 3).Addresses()...)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for start := time.Now(); ; {
		began := time.Now()
		got, want := CPU(t.Context(), c, members), map[string]float64{"node0": 12.34, "large": 1.5e6}
		if maps.Equal(got, want) {
			return
		}
		// If the machine has stalled, members are rightly missing.
		if time.Since(began) < cpuTimeout || time.Since(start) > proctest.Within {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}
