package member

import (
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// A single member carries out every kind of request with the request's options, and counts it.
func TestRequests(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	m, ctx := c.members[0], t.Context()
	k := keyIn(m, "default", 5)
	list, parts := replica.List{Type: k.Type, Bucket: k.Bucket, Limit: 10}, replica.Parts{Key: k, Limit: 10}
	deletion := func() replica.Write { w := writeOf(k, ""); w.Delete = true; return w }

	t.Run("answers and metrics", func(t *testing.T) {
		put(t, m, k, "v")
		equal(t, "values", values(t, m, k), []string{"v"})
		names, err := m.List(ctx, 5, list, allOwners)
		must(t, err)
		equal(t, "names", names.Names, []string{k.Key})
		page, err := m.Parts(ctx, parts, allOwners)
		must(t, err)
		equal(t, "parts", len(page.Parts), 1)
		must(t, errOf(m.Write(ctx, deletion())))

		tooMany, w := replica.Options{R: 2, W: 2}, writeOf(k, "v")
		w.Options = tooMany
		for op, err := range map[string]error{
			"get": errOf(m.Get(ctx, replica.Get{Key: k, Options: tooMany})), "put": errOf(m.Write(ctx, w)),
			"list": errOf(m.List(ctx, 5, list, tooMany)), "parts": errOf(m.Parts(ctx, parts, tooMany)),
		} {
			failsWith(t, op, err, replica.KindInvalid)
			equal(t, op+" succeeded", metric(t, m.observer.Registry(), "request_seconds", op, "ok"), 1)
			equal(t, op+" failed", metric(t, m.observer.Registry(), "request_seconds", op, "invalid"), 1)
		}
		equal(t, "deletions", metric(t, m.observer.Registry(), "request_seconds", "delete", "ok"), 1)
	})
	t.Run("unknown bucket type", func(t *testing.T) {
		failsWith(t, "type", errOf(m.BucketType(ctx, "none")), replica.KindNotFound)
		failsWith(t, "inspect", errOf(m.Inspect(ctx, replica.Key{Type: "none"})), replica.KindNotFound)
		failsWith(t, "list", errOf(m.List(ctx, 0, replica.List{Type: "none"}, allOwners)), replica.KindNotFound)
	})
	t.Run("limit of an answer", func(t *testing.T) {
		for _, size := range []int{10_000, 2 * largeReadBytes} {
			k := keyIn(m, "default", 0)
			put(t, m, k, strings.Repeat("x", size))
			_, err := m.Get(ctx, replica.Get{Key: k, BytesMax: size - 1, Options: allOwners})
			equal(t, "field", failsWith(t, "get", err, replica.TooLarge(0, 0).Kind).Field, "answer")
		}
	})
	t.Run("unawaited writes are bounded", func(t *testing.T) {
		for range unawaitedMax {
			m.unawaited <- struct{}{}
		}
		e := failsWith(t, "send", m.SendThen(t.Context(), writeOf(key("sent"), "refused"), func() {}), replica.KindOverloaded)
		equal(t, "the refusal says when to retry", e.RetryAfter > 0, true)
		for range unawaitedMax {
			<-m.unawaited
		}
		must(t, m.SendThen(t.Context(), writeOf(key("sent"), "taken"), func() {}))
		wait.Until(t, "the write has ended", func() bool { return len(m.unawaited) == 0 })
		equal(t, "values", values(t, m, key("sent")), []string{"taken"})
	})
	t.Run("contexts are sealed with the secret", func(t *testing.T) {
		equal(t, "key", m.ContextKey(), causal.NewContextKey(m.State().Secret))
	})
	t.Run("writes follow the disk reserve", func(t *testing.T) {
		write := func() error { return errOf(m.Write(ctx, writeOf(keyIn(m, "default", 0), "v"))) }
		if disk := new(syscall.Statfs_t); syscall.Statfs(m.config.DataDir, disk) == nil && disk.Blocks == 0 {
			t.Skip("the file system does not report its size")
		}
		c.set(t, func(s *state.Settings) { s.DiskReserveBytes = 1 << 60 })
		wait.Until(t, "writes are refused", func() bool { return write() != nil })
		if d := m.Disk(); !d.Full || d.ReserveBytes != 1<<60 || d.FreeBytes <= 0 || d.StoreBytes <= 0 {
			t.Errorf("disk: %+v", d)
		}
		c.set(t, func(s *state.Settings) { s.DiskReserveBytes = 1 })
		wait.Until(t, "writes are taken", func() bool { return write() == nil })
	})
	t.Run("a member that does not serve refuses everything", func(t *testing.T) {
		m.serving.Store(false)
		for what, err := range map[string]error{
			"get": errOf(m.Get(ctx, replica.Get{Key: k})), "write": errOf(m.Write(ctx, deletion())), "send": m.SendThen(t.Context(), deletion(), func() {}),
			"list": errOf(m.List(ctx, 5, list, allOwners)), "parts": errOf(m.Parts(ctx, parts, allOwners)),
			"inspect": errOf(m.Inspect(ctx, k)), "type": errOf(m.BucketType(ctx, k.Type)), "recover": errOf(m.Recover(ctx, false)),
			"repair": m.Repair(ctx, admin.RepairScope{}, nil), "verify": m.Verify(ctx, admin.RepairScope{}, false, nil),
			"trees": m.CheckTrees(ctx, nil, nil), "incomplete": m.RepairIncomplete(ctx, nil, nil), "salvage": m.Salvage(ctx, t.TempDir(), nil),
		} {
			equal(t, what, err, error(errNotServing))
		}
		equal(t, "serving", m.Self().Serving, false)
		equal(t, "/readyz", httpStatus(m.servers, "/readyz", "127.0.0.1:1"), http.StatusServiceUnavailable)
		equal(t, "/healthz", httpStatus(m.servers, "/healthz", "127.0.0.1:1"), http.StatusOK)
	})
}

// An operator may ask for the status before the member has its parts.
func TestStatusOfAStartingMember(t *testing.T) {
	m := new(Member)
	equal(t, "state", m.State(), nil)
	equal(t, "disk", m.Disk(), admin.Disk{})
	equal(t, "transfers", m.Transfers(), admin.Transfers{})
	equal(t, "incomplete", m.Incomplete(), admin.Incomplete{})
}
