package member

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// An import sends the same value with the same request id, also after the value has gone.
func TestARepeatedPutIsSkippedOnlyIfItsValueIsStillThere(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	stale, others := c.members[0], c.members[1:]
	latest := replica.NewBucketType("latest", 3)
	latest.LastWriteWins = true
	c.create(t, latest)
	write := func(t *testing.T, m *Member, w replica.Write) {
		t.Helper()
		must(t, errOf(m.Write(t.Context(), w)))
	}
	// missed carries out a write that replaces the key's values, and that the stale owner misses.
	missed := func(t *testing.T, w replica.Write) {
		t.Helper()
		w.Context.Seen, w.Options.W = get(t, stale, w.Key).Context, replica.Quorum
		held := hold[replica.Store](t, c.filters[stale])
		write(t, others[0], w)
		receive(t, "the write at the stale owner", held).answer(refusal(replica.KindStorage))
		c.filters[stale].clear()
	}

	t.Run("still there", func(t *testing.T) {
		w := writeOf(key("there"), "imported")
		write(t, stale, w)
		before := get(t, stale, w.Key)
		for _, m := range c.members {
			write(t, m, w)
		}
		equal(t, "the key", get(t, stale, w.Key), before)
	})
	for name, ifAbsent := range map[string]bool{"deleted": false, "deleted, if absent": true} {
		t.Run(name, func(t *testing.T) {
			w := writeOf(key(name), "imported")
			w.IfAbsent = ifAbsent
			write(t, stale, w)
			deletion := writeOf(w.Key, "")
			deletion.Delete = true
			missed(t, deletion)
			write(t, stale, w)
			equal(t, "the values", values(t, others[1], w.Key), []string{"imported"})
		})
	}
	t.Run("replaced where the last write wins", func(t *testing.T) {
		w := writeOf(keyIn(stale, latest.Name, 1), "imported")
		write(t, stale, w)
		missed(t, writeOf(w.Key, "newer"))
		write(t, stale, w)
		equal(t, "the values", values(t, others[1], w.Key), []string{"imported"})
	})
	t.Run("deleted, and no other owner can be read", func(t *testing.T) {
		w := writeOf(key("unread"), "imported")
		write(t, stale, w)
		deletion := writeOf(w.Key, "")
		deletion.Delete = true
		missed(t, deletion)
		for _, m := range others {
			refuse[replica.Read](t, c.filters[m], replica.KindStorage, always)
		}
		write(t, stale, w)
		for _, m := range others {
			c.filters[m].clear()
		}
		equal(t, "the values", values(t, others[1], w.Key), []string{"imported"})
	})
	t.Run("replaced, after an attempt that was exactly-once", func(t *testing.T) {
		w := writeOf(keyIn(stale, latest.Name, 1), "first")
		w.Request, w.Once = causal.NewRequestID(time.Now(), [10]byte{1}), true
		write(t, stale, w)
		missed(t, writeOf(w.Key, "newer"))
		w.Once = false
		write(t, stale, w)
		equal(t, "the values", values(t, others[1], w.Key), []string{"newer"})
	})
	for name, life := range map[string]time.Duration{"expired": -time.Hour, "going to expire": time.Hour} {
		t.Run(name, func(t *testing.T) {
			w := writeOf(key(name), "imported")
			w.Expiry = time.Now().Add(life).UnixMilli()
			write(t, stale, w)
			w.Expiry = 0
			write(t, stale, w)
			if s := get(t, others[1], w.Key).Siblings; len(s) != 1 || s[0].Expiry != 0 {
				t.Errorf("the key has %+v, want one value that never expires", s)
			}
		})
	}
}
