package handoff_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

func (c *cluster) verifyConfig() handoff.VerifyConfig {
	return handoff.VerifyConfig{Partition: part, Owners: c.ring.Owners(part), Types: c.types, SecondLook: time.Second, DifferencesMax: 3}
}

// wantVerified fails the test unless a Verify counts so many keys and differences.
func (c *cluster) wantVerified(config handoff.VerifyConfig, keys, differ int) []handoff.Difference {
	c.t.Helper()
	v := handoff.NewVerify(config)
	err := c.run(c.host("A"), v)
	r, p := v.Report(), v.Progress()
	wantSame(c.t, "error, keys (twice), differences (twice), listed", []any{err, r.Keys, p.Done, r.Differ, p.Differed, len(r.Differences)}, []any{nil, keys, keys, differ, differ, min(differ, config.DifferencesMax)})
	return r.Differences
}

// Verify counts every key and every difference across pages, whichever member has the key.
func TestVerifyWithTinyPages(t *testing.T) {
	c := tinyPages(t)
	c.agree("A", "F")
	for i := range 400 {
		at := [][]string{{"A", "B", "C"}, {"A", "B"}, {"B"}, {"C"}}[i%4]
		c.write(at[0], replica.Write{Key: replica.Key{Type: "default", Bucket: fmt.Sprint(i % 7), Key: fmt.Sprint(i)}, Value: []byte("v")}, at[1:]...)
	}
	c.write("A", replica.Write{Key: replica.Key{Type: "pair", Bucket: "b", Key: "k"}, Value: []byte("v")}, "B")
	c.putAll("everywhere", "v", nil, "B", "C", "F")
	c.putAll("at the owners", "v", nil, "B", "C")
	config := c.verifyConfig()
	config.Copies = []ring.MemberID{c.host("F").id}
	c.wantVerified(config, 403, 301)
	config.BucketType = "all"
	c.wantVerified(config, 2, 1)
	config.BucketType, config.Types = "", map[string]int{"pair": 2}
	c.wantVerified(config, 1, 0)
}

// A write that arrives during the pause is no difference. A corrupt record is one, even without a second owner.
func TestVerifyLooksTwice(t *testing.T) {
	c := newCluster(t)
	late := causal.AppendObject(nil, c.put("A", "late", "v", nil, "B"))
	lone := replica.Key{Type: "one", Bucket: "b", Key: "k"}
	c.write("A", replica.Write{Key: lone, Value: []byte("v")})
	c.host("A").corrupt(t, dataKeyOf(lone))
	arrival := c.now.Add(time.Second)
	c.intercept = func(*host, replica.Message) replica.Message {
		if !c.now.Before(arrival) {
			c.store("C", key("late"), late)
		}
		return nil
	}
	d := c.wantVerified(c.verifyConfig(), 2, 1)[0]
	wantSame(t, "the difference", []any{d.Key, len(d.Copies), d.Copies[0].Owner, d.Copies[0].Bad}, []any{lone, 1, c.host("A").id, true})
}

// Two attempts of an exactly-once put reach different owners, and the key is deleted. The contexts of the tombstones differ
// until they are removed.
func TestVerifyAcceptsTombstonesThatAllHaveSeen(t *testing.T) {
	c := newCluster(t)
	put := replica.Write{Key: key("k"), Value: []byte("v"), Once: true, Request: causal.NewRequestID(c.now, [10]byte{1})}
	late := c.write("A", put)
	deleted := c.delete("B", "k", c.write("B", put).Context, "A")
	c.store("C", key("k"), causal.AppendObject(nil, causal.Merge(late, deleted)))
	c.wantVerified(c.verifyConfig(), 1, 1)
	seen := c.context("C", "k")
	for _, name := range []string{"A", "B", "C"} {
		c.kept(name, replica.AddSeen{Incarnation: c.kept(name, replica.Status{}).(replica.StatusAnswer).Incarnation, Seen: seen})
	}
	if seen.Equal(c.context("B", "k")) {
		t.Fatal("the contexts are equal, so the test shows nothing")
	}
	c.wantVerified(c.verifyConfig(), 1, 0)
	x, err := c.session("B", "C")
	wantSame(t, "the error of a session, and the keys that it counts as different", []any{err, x.Progress().Differed}, "[<nil> 0]")
}

// slowly is a throttle that allows 1,000 bytes a second.
type slowly struct{ next time.Time }

func (s *slowly) Take(now time.Time, bytes int) time.Duration {
	if now.Before(s.next) {
		return s.next.Sub(now)
	}
	s.next = now.Add(time.Duration(bytes) * time.Millisecond)
	return 0
}

func TestVerifyDrawsFromTheThrottle(t *testing.T) {
	c := tinyPages(t)
	for i := range 20 {
		c.write("A", replica.Write{Key: key(fmt.Sprint(i)), Value: make([]byte, 5000)}, "B", "C")
	}
	config, began := c.verifyConfig(), c.now
	config.Throttle = new(slowly)
	c.wantVerified(config, 20, 0)
	if took := c.now.Sub(began); took < time.Minute {
		t.Errorf("100 kB were read in %v", took)
	}
}
