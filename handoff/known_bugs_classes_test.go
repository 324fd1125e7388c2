package handoff_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// Only the first two owners hold the keys of a bucket type with n=2. What the third owner has *seen* says
// nothing about these keys. If the first owner took it for its own *seen*, it would take values for deleted
// that only the second owner has, and the next session would delete them there.
func TestOwnerDoesNotVouchForKeysThatItDoesNotOwn(t *testing.T) {
	c := newCluster(t)
	k := replica.Key{Type: "pair", Bucket: "b", Key: "k"}
	c.write("B", replica.Write{Key: k, Value: []byte("v")})
	c.agree("B", "C")
	c.agree("A", "C")
	c.agree("A", "B")
	for _, name := range []string{"A", "B"} {
		h := c.host(name)
		if a, ok := h.ask(h, false, replica.Read{Key: k, Full: true}).(replica.ReadAnswer); !ok || a.Object == nil {
			t.Fatalf("%s lost the key: %+v", name, a)
		}
	}
}

// The third owner may be a fallback for such a type. When it has delivered its hints, the owner must not take
// over what the third has *seen* as an owner, because the two were not compared.
func TestOwnerThatIsAFallbackOfASmallerTypeDoesNotVouch(t *testing.T) {
	c := newCluster(t)
	k := replica.Key{Type: "pair", Bucket: "b", Key: "k"}
	c.put("C", "acknowledged", "v", nil, "B")
	c.hint("C", "A", k, c.write("B", replica.Write{Key: k, Value: []byte("v")}))
	c.deliver("C", "A")
	c.host("B").down = true
	c.wantGet("A", "acknowledged", strict, "v")
	c.host("B").down = false
	c.round()
	c.wantAgreed("acknowledged", "v")
}

// The third owner gives dots to its own keys, and to keys of such a type that it coordinates as a fallback.
// A session of its own keys does not count the others as merged, because their hints are still to come.
func TestHintOfAnOwnerIsNotTakenForSeen(t *testing.T) {
	c := newCluster(t)
	k := replica.Key{Type: "pair", Bucket: "b", Key: "k"}
	h := c.host("C")
	h.ask(h, true, replica.Coordinate{Write: replica.Write{Key: k, Value: []byte("v"), Request: causal.RequestID{1}}, Slots: 2})
	c.round()
	c.deliver("C", "A")
	c.deliver("C", "B")
	for _, name := range []string{"A", "B"} {
		h := c.host(name)
		if a, ok := h.ask(h, false, replica.Read{Key: k, Full: true}).(replica.ReadAnswer); !ok || a.Object == nil {
			t.Fatalf("%s dropped the hint: %+v", name, a)
		}
	}
}

// Tombstones of every class are removed, no matter who coordinated the deletion, and beside keys of other
// classes.
func TestDeletesOfEveryClassAreForgotten(t *testing.T) {
	c := newCluster(t)
	owners := map[string][]string{"one": {"A"}, "pair": {"A", "B"}, "default": {"A", "B", "C"}}
	deletes := 0
	for typ, names := range owners {
		for _, by := range names {
			k := replica.Key{Type: typ, Bucket: "b", Key: by}
			o := c.write(by, replica.Write{Key: k, Value: []byte("v")})
			c.write(by, replica.Write{Key: k, Delete: true, Context: causal.Context{Seen: o.Context}})
			deletes++
		}
	}
	c.round()
	c.round()
	reaped := 0
	for _, name := range owners["default"] {
		r := c.reap(name)
		if r.Kept != 0 {
			t.Fatalf("%s: %+v", name, r)
		}
		reaped += r.Reaped
	}
	if reaped < deletes {
		t.Fatalf("%d records of %d deletions were removed", reaped, deletes)
	}
}
