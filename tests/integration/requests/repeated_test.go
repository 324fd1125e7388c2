package requests_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// An import sends the same value with the same request id, also after the value has gone.
func TestARepeatedPutIsSkippedOnlyIfItsValueIsStillThere(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 3)
	stale, others := c.Members[0], c.Members[1:]
	latest := replica.NewBucketType("latest", 3)
	latest.LastWriteWins = true
	c.Create(t, latest)
	write := func(t *testing.T, m *membertest.Member, w replica.Write) {
		t.Helper()
		expect.NoError(t, expect.ErrOf(m.Write(t.Context(), w)))
	}
	// missed carries out a write that replaces the key's values, and that the stale owner misses.
	missed := func(t *testing.T, w replica.Write) {
		t.Helper()
		w.Context.Seen, w.Options.W = membertest.Get(t, stale, w.Key).Context, replica.Quorum
		held := membertest.Hold[replica.Store](t, c.Filters[stale])
		write(t, others[0], w)
		wait.Receive(t, "the write at the stale owner", held).Answer(membertest.Refusal(replica.KindStorage))
		c.Filters[stale].Clear()
	}

	t.Run("still there", func(t *testing.T) {
		w := membertest.WriteOf(membertest.Key("there"), "imported")
		write(t, stale, w)
		before := membertest.Get(t, stale, w.Key)
		for _, m := range c.Members {
			write(t, m, w)
		}
		expect.Equal(t, "the key", membertest.Get(t, stale, w.Key), before)
	})
	for name, ifAbsent := range map[string]bool{"deleted": false, "deleted, if absent": true} {
		t.Run(name, func(t *testing.T) {
			w := membertest.WriteOf(membertest.Key(name), "imported")
			w.IfAbsent = ifAbsent
			write(t, stale, w)
			deletion := membertest.WriteOf(w.Key, "")
			deletion.Delete = true
			missed(t, deletion)
			write(t, stale, w)
			expect.Equal(t, "the values", membertest.Values(t, others[1], w.Key), []string{"imported"})
		})
	}
	t.Run("replaced where the last write wins", func(t *testing.T) {
		w := membertest.WriteOf(membertest.KeyIn(stale, latest.Name, 1), "imported")
		write(t, stale, w)
		missed(t, membertest.WriteOf(w.Key, "newer"))
		write(t, stale, w)
		expect.Equal(t, "the values", membertest.Values(t, others[1], w.Key), []string{"imported"})
	})
	t.Run("deleted, and no other owner can be read", func(t *testing.T) {
		w := membertest.WriteOf(membertest.Key("unread"), "imported")
		write(t, stale, w)
		deletion := membertest.WriteOf(w.Key, "")
		deletion.Delete = true
		missed(t, deletion)
		for _, m := range others {
			membertest.Refuse[replica.Read](t, c.Filters[m], replica.KindStorage, membertest.Always)
		}
		write(t, stale, w)
		for _, m := range others {
			c.Filters[m].Clear()
		}
		expect.Equal(t, "the values", membertest.Values(t, others[1], w.Key), []string{"imported"})
	})
	t.Run("replaced, after an attempt that was exactly-once", func(t *testing.T) {
		w := membertest.WriteOf(membertest.KeyIn(stale, latest.Name, 1), "first")
		w.Request, w.Once = causal.NewRequestID(time.Now(), [10]byte{1}), true
		write(t, stale, w)
		missed(t, membertest.WriteOf(w.Key, "newer"))
		w.Once = false
		write(t, stale, w)
		expect.Equal(t, "the values", membertest.Values(t, others[1], w.Key), []string{"newer"})
	})
	for name, life := range map[string]time.Duration{"expired": -time.Hour, "going to expire": time.Hour} {
		t.Run(name, func(t *testing.T) {
			w := membertest.WriteOf(membertest.Key(name), "imported")
			w.Expiry = time.Now().Add(life).UnixMilli()
			write(t, stale, w)
			w.Expiry = 0
			write(t, stale, w)
			if s := membertest.Get(t, others[1], w.Key).Siblings; len(s) != 1 || s[0].Expiry != 0 {
				t.Errorf("the key has %+v, want one value that never expires", s)
			}
		})
	}
}
