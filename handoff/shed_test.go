package handoff_test

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica/causal"
)

// After a crash, a member gives dots under a new actor. The contexts of the keys that it goes on writing stay
// short all the same. That also holds for a key that has always changed since the last comparison of its
// owners. A late copy of a replaced value does not bring the value back.
func TestContextsStayShort(t *testing.T) {
	const crashes, most = 60, 6
	c := newCluster(t)
	type message struct {
		to, key string
		object  causal.Object
	}
	var late []message
	read := func(by, k string) causal.Vector {
		a, err := c.read(by, k)
		if err != nil {
			t.Fatal(err)
		}
		return a.Context
	}
	old := make(map[string]causal.Vector) // contexts that clients still hold
	for i := range crashes {
		by := []string{"A", "B", "C"}[i%3]
		c.host(by).crash()
		for _, k := range []string{"calm", "busy"} {
			o := c.put(by, k, fmt.Sprint(i), read(by, k), "A", "B", "C")
			late = append(late, message{[]string{"A", "B", "C"}[(i+1)%3], k, o})
			if i%10 == 0 {
				old[k] = o.Context
			}
		}
		c.agree("A", "B")
		c.put("B", "busy", fmt.Sprint(i, " again"), read("B", "busy"), "A", "B", "C")
		c.agree("A", "C")
		c.agree("B", "C")
		c.put("C", "busy", fmt.Sprint(i, " more"), read("C", "busy").Join(old["busy"]), "A", "B", "C")
	}
	c.round()
	c.put("A", "calm", "last", read("A", "calm").Join(old["calm"]), "A", "B", "C")
	c.put("A", "busy", "last", read("A", "busy"), "A", "B", "C")
	for _, k := range []string{"calm", "busy"} {
		if n := len(read("A", k)); n > most {
			t.Errorf("the context of the %s key has %d entries after %d crashes, want at most %d", k, n, crashes, most)
		}
	}
	for _, m := range late {
		c.store(m.to, key(m.key), causal.AppendObject(nil, m.object))
	}
	c.round()
	if n := c.round(); n != 0 {
		t.Errorf("%d objects were sent between owners that agree", n)
	}
	for _, name := range []string{"A", "B", "C"} {
		for _, k := range []string{"calm", "busy"} {
			wantValues(t, c.values(name, k), "last")
		}
	}
}
