package integration

import (
	"net/http"
	"testing"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/clustertest"
)

// During an upgrade, a retry could meet a member of release 0.8, which would refuse it.
func TestAllSeriesAreOfferedOnlyAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	for wireMax, want := range map[int]string{11: "", 12: "true"} {
		cluster := clustertest.Start(t, devcluster.Config{
			Members: devcluster.Alike(1), Partitions: 8, Configure: func(c *ringd.Config) { c.WireMax = wireMax },
		})
		url := "http://" + cluster.Member("m1").Endpoints().HTTP + "/v1/types/default"
		r := need(http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil))(t)
		r.Close = true
		response := need(http.DefaultClient.Do(r))(t)
		_ = response.Body.Close()
		if got := response.Header.Get("Ringd-All-Series"); got != want {
			t.Errorf("with wire version %d, Ringd-All-Series is %q", wireMax, got)
		}
	}
}
