package benching

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/fakecluster"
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
	if got, want := CPU(t.Context(), c, members), map[string]float64{"node0": 12.34, "large": 1.5e6}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
