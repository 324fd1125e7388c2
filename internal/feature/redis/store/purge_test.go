package store

import (
	"sync"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
)

// The backup begins after the purge has compacted the keyset, and before it collects the garbage.
func TestAPurgeWaitsForThePagesThatABackupKeeps(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, fill("rpush {t}gone", "%d%s", 1000))
		c.expect("set {t}kept v; del {t}gone", "OK 1")
		var backup sync.Once
		c.members[0].beforeListing = func(ask replica.Range) (err error) {
			if ask.Type == state.RedisPagesType && ask.Keys != (replica.KeyRange{}) {
				backup.Do(func() { err = c.members[1].store.keepPages(keyset.Of(command.Key{Name: "{t}"})) })
			}
			return err
		}
		c.must(c.members[0].store.Purge(c.Context(), func(int) {}))
		backup.Do(func() { c.Error("no backup has begun") })
		for k := range c.liveKeys() {
			if k.Type == state.RedisPagesType {
				c.Fatalf("the page %q is left", k.Key)
			}
		}
	})
}
