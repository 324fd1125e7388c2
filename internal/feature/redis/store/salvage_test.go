package store

import (
	"errors"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
)

// The cluster has lost the root of a large key, but not its pages. They last until a slow salvage has read them.
func TestSalvageKeepsThePagesThatItReads(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.collect()
		id := keyset.Of(command.Key{Name: "list"})
		c.expect(repeated("rpush list", "%01000d", 0, 2500), "2500")
		time.Sleep(2 * searchAfter)
		old := OldKeyset{Value: storedIn(c.liveKeys()[id.Key()]).value}
		old.Read = func(replica.Key) (causal.Object, error) {
			time.Sleep(time.Second)
			return causal.Object{}, nil
		}
		c.mu.Lock()
		delete(c.mu.keys, id.Key())
		c.mu.Unlock()
		counts, err := c.members[gateway].store.Salvage(t.Context(), id, old, true) // its cache is empty
		c.must(err)
		c.equal("counts", counts, SalvageCounts{Written: 1, MayBeLost: true})
		time.Sleep(2 * keepFor)
		c.expect("lrange list 0 -1", repeated("", "%01000d", 0, 2500)[1:])
	})
}

// Another salvage may read the page, so the error must not send the operator to another disk.
func TestSalvageReportsThePageThatItsDiskDoesNotReturn(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.collect()
		id := keyset.Of(command.Key{Name: "list"})
		c.expect(repeated("rpush list", "%01000d", 0, 100), "100")
		old := OldKeyset{Value: storedIn(c.liveKeys()[id.Key()]).value}
		errDisk := errors.New("input/output error")
		old.Read = func(replica.Key) (causal.Object, error) { return causal.Object{}, errDisk }
		c.expect("del list", "1")
		time.Sleep(2 * keepFor)
		_, err := c.members[gateway].store.Salvage(t.Context(), id, old, true)
		c.equal("the error is the disk's", errors.Is(err, errDisk), true)
	})
}

// The old disk has a staged write, and perhaps the commit record of its transaction.
func TestSalvageOfAnUnfinishedTransaction(t *testing.T) {
	for want, commits := range map[string][]txn.CommitRecord{"new": {{ID: 7}}, "old": {{ID: 8}}} {
		inCluster(t, func(c *cluster) {
			id := keyset.Of(command.Key{Name: "k"})
			primary := keyset.Of(command.Key{Name: "primary"}).Key()
			keysetWith := func(value string) *keyset.Keyset {
				c.expect("set k "+value, "OK")
				g, err := keyset.Decode(storedIn(c.liveKeys()[id.Key()]).value, nil)
				c.must(err)
				return g
			}
			locked := keysetWith("old")
			locked.Ledger.Intents = []txn.Intent[keyset.LockedKeys]{{
				Transaction: replica.Transaction{ID: 7, Primary: primary, Lease: txn.Lease},
				Claim:       keyset.LockedKeys{Writes: []keyset.Entry{keysetWith("new").Entry("k")}},
			}}
			old := OldKeyset{Value: locked.Encode()}
			old.Read = func(k replica.Key) (causal.Object, error) {
				c.equal("the key that is read", k, primary)
				decided := keyset.Keyset{Ledger: txn.LedgerOf[keyset.LockedKeys]{Commits: commits}}
				return causal.Object{
					Context:  causal.Ballots{Accepted: 1}.Vector(3),
					Siblings: []causal.Sibling{{Value: decided.Encode(), State: &causal.State{Version: 1}}},
				}, nil
			}
			salvage := func(want SalvageCounts) {
				counts, err := c.members[gateway].store.Salvage(t.Context(), id, old, true)
				c.must(err)
				c.equal("counts", counts, want)
			}
			c.expect("set k later", "OK")
			salvage(SalvageCounts{Differing: 1})
			c.expect("del k", "1")

			errDisk := errors.New("input/output error")
			unreadable := OldKeyset{Value: old.Value, Read: func(replica.Key) (causal.Object, error) { return causal.Object{}, errDisk }}
			_, err := c.members[gateway].store.Salvage(t.Context(), id, unreadable, true)
			c.equal("a salvage that can't read the commit record fails", errors.Is(err, errDisk), true)
			c.expect("exists k", "0")

			salvage(SalvageCounts{Written: 1, MayBeLost: true})
			c.expect("get k", want)
		})
	}
}
