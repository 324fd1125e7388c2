package member_test

import (
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// A single member carries out every kind of request with the request's options, and counts it.
func TestRequests(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 1)
	m, ctx := c.Members[0], t.Context()
	k := membertest.KeyIn(m, "default", 5)
	list, parts := replica.List{Type: k.Type, Bucket: k.Bucket, Limit: 10}, replica.Parts{Key: k, Limit: 10}
	deletion := func() replica.Write { w := membertest.WriteOf(k, ""); w.Delete = true; return w }

	t.Run("answers and metrics", func(t *testing.T) {
		membertest.Put(t, m, k, "v")
		expect.Equal(t, "values", membertest.Values(t, m, k), []string{"v"})
		names, err := m.List(ctx, 5, list, membertest.AllOwners)
		expect.NoError(t, err)
		expect.Equal(t, "names", names.Names, []string{k.Key})
		page, err := m.Parts(ctx, parts, membertest.AllOwners)
		expect.NoError(t, err)
		expect.Equal(t, "parts", len(page.Parts), 1)
		expect.NoError(t, expect.ErrOf(m.Write(ctx, deletion())))

		tooMany, w := replica.Options{R: 2, W: 2}, membertest.WriteOf(k, "v")
		w.Options = tooMany
		for op, err := range map[string]error{
			"get": expect.ErrOf(m.Get(ctx, replica.Get{Key: k, Options: tooMany})), "put": expect.ErrOf(m.Write(ctx, w)),
			"list": expect.ErrOf(m.List(ctx, 5, list, tooMany)), "parts": expect.ErrOf(m.Parts(ctx, parts, tooMany)),
		} {
			expect.FailsWith(t, op, err, replica.KindInvalid)
			expect.Equal(t, op+" succeeded", m.Metric(t, "request_seconds", op, "ok"), 1)
			expect.Equal(t, op+" failed", m.Metric(t, "request_seconds", op, "invalid"), 1)
		}
		expect.Equal(t, "deletions", m.Metric(t, "request_seconds", "delete", "ok"), 1)
	})
	t.Run("unknown bucket type", func(t *testing.T) {
		expect.FailsWith(t, "type", expect.ErrOf(m.BucketType(ctx, "none")), replica.KindNotFound)
		expect.FailsWith(t, "inspect", expect.ErrOf(m.Inspect(ctx, replica.Key{Type: "none"})), replica.KindNotFound)
		expect.FailsWith(t, "list", expect.ErrOf(m.List(ctx, 0, replica.List{Type: "none"}, membertest.AllOwners)), replica.KindNotFound)
	})
	t.Run("limit of an answer", func(t *testing.T) {
		for _, size := range []int{10_000, 2 * membertest.LargeReadBytes} {
			k := membertest.KeyIn(m, "default", 0)
			membertest.Put(t, m, k, strings.Repeat("x", size))
			_, err := m.Get(ctx, replica.Get{Key: k, BytesMax: size - 1, Options: membertest.AllOwners})
			expect.Equal(t, "field", expect.FailsWith(t, "get", err, replica.TooLarge(0, 0).Kind).Field, "answer")
		}
	})
	t.Run("unawaited writes are bounded", func(t *testing.T) {
		for range member.UnawaitedMax {
			m.Unawaited <- struct{}{}
		}
		e := expect.FailsWith(t, "send", m.SendThen(t.Context(), membertest.WriteOf(membertest.Key("sent"), "refused"), func() {}), replica.KindOverloaded)
		expect.Equal(t, "the refusal says when to retry", e.RetryAfter > 0, true)
		for range member.UnawaitedMax {
			<-m.Unawaited
		}
		expect.NoError(t, m.SendThen(t.Context(), membertest.WriteOf(membertest.Key("sent"), "taken"), func() {}))
		wait.Until(t, "the write has ended", func() bool { return len(m.Unawaited) == 0 })
		expect.Equal(t, "values", membertest.Values(t, m, membertest.Key("sent")), []string{"taken"})
	})
	t.Run("contexts are sealed with the secret", func(t *testing.T) {
		expect.Equal(t, "key", m.ContextKey(), causal.NewContextKey(m.State().Secret))
	})
	t.Run("writes follow the disk reserve", func(t *testing.T) {
		write := func() error {
			return expect.ErrOf(m.Write(ctx, membertest.WriteOf(membertest.KeyIn(m, "default", 0), "v")))
		}
		if disk := new(syscall.Statfs_t); syscall.Statfs(m.Config.DataDir, disk) == nil && disk.Blocks == 0 {
			t.Skip("the file system does not report its size")
		}
		c.Set(t, func(s *state.Settings) { s.DiskReserveBytes = 1 << 60 })
		wait.Until(t, "writes are refused", func() bool { return write() != nil })
		if d := m.Disk(); !d.Full || d.ReserveBytes != 1<<60 || d.FreeBytes <= 0 || d.StoreBytes <= 0 {
			t.Errorf("disk: %+v", d)
		}
		c.Set(t, func(s *state.Settings) { s.DiskReserveBytes = 1 })
		wait.Until(t, "writes are taken", func() bool { return write() == nil })
	})
	t.Run("a member that does not serve refuses everything", func(t *testing.T) {
		m.Serving().Store(false)
		for what, err := range map[string]error{
			"get": expect.ErrOf(m.Get(ctx, replica.Get{Key: k})), "write": expect.ErrOf(m.Write(ctx, deletion())), "send": m.SendThen(t.Context(), deletion(), func() {}),
			"list": expect.ErrOf(m.List(ctx, 5, list, membertest.AllOwners)), "parts": expect.ErrOf(m.Parts(ctx, parts, membertest.AllOwners)),
			"inspect": expect.ErrOf(m.Inspect(ctx, k)), "type": expect.ErrOf(m.BucketType(ctx, k.Type)), "recover": expect.ErrOf(m.Recover(ctx, false)),
			"repair": m.Repair(ctx, reports.RepairScope{}, nil), "verify": m.Verify(ctx, reports.RepairScope{}, false, nil),
			"trees": m.CheckTrees(ctx, nil, nil), "incomplete": m.RepairIncomplete(ctx, nil, nil), "salvage": m.Salvage(ctx, reports.SalvageScope{Directory: t.TempDir()}, nil),
		} {
			expect.Equal(t, what, err, error(member.ErrNotServing))
		}
		expect.Equal(t, "serving", m.Self().Serving, false)
		expect.Equal(t, "/readyz", membertest.HTTPStatus(m.Servers, "/readyz", "127.0.0.1:1"), http.StatusServiceUnavailable)
		expect.Equal(t, "/healthz", membertest.HTTPStatus(m.Servers, "/healthz", "127.0.0.1:1"), http.StatusOK)
	})
}

// An operator may ask for the status before the member has its parts.
func TestStatusOfAStartingMember(t *testing.T) {
	m := new(member.Member)
	expect.Equal(t, "state", m.State(), nil)
	expect.Equal(t, "disk", m.Disk(), reports.Disk{})
	expect.Equal(t, "transfers", m.Transfers(), reports.Transfers{})
	expect.Equal(t, "incomplete", m.Incomplete(), admin.Incomplete{})
}
