package requests_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestVariablesDescribeTheTraces(t *testing.T) {
	t.Setenv("OTEL_SERVICE_NAME", "shop")
	t.Setenv("OTEL_RESOURCE_ATTRIBUTES", "service.version=7,malformed")
	t.Setenv("OTEL_BSP_MAX_QUEUE_SIZE", "-1")
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "10")
	collector := proctest.StartCollector(t)
	m := membertest.StartWith(t, "a", func(c *member.Config) { c.Replicas, c.Traces.Endpoint, c.Traces.Share = 1, collector.URL, 1 })
	membertest.CommitAll(t, m, nil)
	wait.Until(t, "spans arrive", func() bool {
		membertest.Put(t, m, membertest.Key(time.Now().String()), "v")
		return collector.Resource() != nil
	})
	got := collector.Resource()
	expect.Equal(t, "the resource", []string{got["service.name"], got["service.version"], got["service.instance.id"]}, []string{"shop", "7", "a"})
}
