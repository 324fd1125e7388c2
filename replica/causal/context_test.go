package causal_test

import (
	"bytes"
	"errors"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica/causal"
)

var (
	clusterKey = causal.NewContextKey([]byte("the secret of a cluster"))
	sampleKey  = []string{"default", "users", "ada"}
	sample     = vector(1, 7, 1<<63, 300)
)

func sealed() []byte { return seal(causal.Context{Seen: sample}) }

func seal(c causal.Context) []byte {
	return causal.Seal(clusterKey, sampleKey[0], sampleKey[1], sampleKey[2], c)
}

func open(b []byte) (causal.Context, error) {
	return causal.Open(clusterKey, sampleKey[0], sampleKey[1], sampleKey[2], b)
}

func TestContextOpensWhereItWasSealed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		// Texts of any bytes: keys need not be UTF-8.
		text := rapid.Map(rapid.SliceOfN(rapid.Byte(), 0, 4), func(b []byte) string { return string(b) })
		at := [3]string{text.Draw(t, "type"), text.Draw(t, "bucket"), text.Draw(t, "key")}
		c := drawContext.Draw(t, "context")
		b := causal.Seal(clusterKey, at[0], at[1], at[2], c)
		got, err := causal.Open(clusterKey, at[0], at[1], at[2], b)
		if err != nil || !got.Seen.Equal(c.Seen) || !got.Own.Equal(c.Own) {
			t.Fatalf("opened as %v: %v", got, err)
		}
		other := [3]string{text.Draw(t, "other type"), text.Draw(t, "other bucket"), text.Draw(t, "other key")}
		if _, err := causal.Open(clusterKey, other[0], other[1], other[2], b); (err == nil) != (at == other) {
			t.Fatalf("sealed for %q, opened for %q: %v", at, other, err)
		}
		if _, err := causal.Open(causal.NewContextKey(nil), at[0], at[1], at[2], b); !errors.Is(err, causal.ErrForeignContext) {
			t.Fatalf("in another cluster: %v", err)
		}
	})
}

// TestContextIsBoundToWhereItsPartsEnd has parts that are the same bytes in a
// row.
func TestContextIsBoundToWhereItsPartsEnd(t *testing.T) {
	b := causal.Seal(clusterKey, "ab", "cd", "ef", causal.Context{Seen: sample})
	for _, at := range [][3]string{{"a", "bcd", "ef"}, {"abc", "d", "ef"}, {"ab", "cde", "f"}, {"ab", "c", "def"}, {"", "abcdef", ""}} {
		if _, err := causal.Open(clusterKey, at[0], at[1], at[2], b); !errors.Is(err, causal.ErrForeignContext) {
			t.Errorf("%q: %v", at, err)
		}
	}
}

func TestNoContext(t *testing.T) {
	for _, b := range [][]byte{nil, {}} {
		if c, err := open(b); !c.Empty() || err != nil {
			t.Errorf("opened as %v: %v", c, err)
		}
	}
	// The context of a read that found nothing is one, and covers nothing.
	empty := seal(causal.Context{})
	if c, err := open(empty); len(empty) == 0 || !c.Empty() || err != nil {
		t.Errorf("opened as %v: %v", c, err)
	}
}

func TestContextsThatWereNotGivenOut(t *testing.T) {
	own := causal.Context{Seen: sample, Own: vector(2, 9)}
	absent := causal.Context{Own: vector(2, 9), Absent: true}
	for name, good := range map[string][]byte{"seen": sealed(), "seen and own": seal(own), "absent and own": seal(absent)} {
		for i := range good {
			for bit := range 8 {
				bad := bytes.Clone(good)
				bad[i] ^= 1 << bit
				want := causal.ErrForeignContext
				if i == 0 && (bad[0] < 1 || bad[0] > 3) {
					want = causal.ErrVersion
				}
				if c, err := open(bad); !errors.Is(err, want) || !c.Empty() {
					t.Fatalf("%s: bit %d of byte %d changed: %v, %v", name, bit, i, c, err)
				}
			}
		}
		for n := 1; n < len(good); n++ {
			want := causal.ErrForeignContext
			if n < 18 {
				want = causal.ErrMalformed
			}
			if _, err := open(good[:n]); !errors.Is(err, want) {
				t.Fatalf("%s: cut to %d bytes: %v", name, n, err)
			}
		}
		if _, err := open(append(good, 0)); !errors.Is(err, causal.ErrForeignContext) {
			t.Fatalf("%s: a byte more: %v", name, err)
		}
	}
}

// TestWritesReplaceOnlyWhatTheirClientSaw has clients that chain writes by the
// contexts that writes give them, beside siblings which they never read.
func TestWritesReplaceOnlyWhatTheirClientSaw(t *testing.T) {
	type client struct {
		context causal.Context
		saw     map[causal.Dot]bool // read, or written, or equal to what was written beside them
	}
	rapid.Check(t, func(t *rapid.T) {
		replicas := make([]causal.Object, 3)
		clients := []*client{{saw: map[causal.Dot]bool{}}, {saw: map[causal.Dot]bool{}}}
		written := map[causal.Dot]bool{}
		replaced := map[causal.Dot]bool{} // by a write of someone who had seen it
		var counters [3]uint64
		var requests byte
		pick := func(name string) int { return rapid.IntRange(0, 2).Draw(t, name) }
		t.Repeat(map[string]func(*rapid.T){
			"merge": func(*rapid.T) {
				i := pick("into")
				replicas[i] = causal.Merge(replicas[i], replicas[pick("from")])
			},
			"read": func(t *rapid.T) {
				c, o := clients[rapid.IntRange(0, 1).Draw(t, "client")], replicas[pick("at")]
				for _, s := range o.Siblings {
					c.saw[s.Dot] = true
				}
				c.context = causal.Context{Seen: o.Context}
			},
			"write": func(t *rapid.T) {
				c, i := clients[rapid.IntRange(0, 1).Draw(t, "client")], pick("at")
				counters[i] += rapid.Uint64Range(1, 2).Draw(t, "step")
				requests++
				s := causal.Sibling{Dot: causal.Dot{Actor: causal.Actor(i + 1), Counter: counters[i]}, Request: request(uint64(requests)), Value: []byte{byte(pick("value"))}}
				after := causal.Write(replicas[i], c.context, s)
				for dot := range c.saw {
					if c.context.Covers(dot) {
						replaced[dot] = true
					}
				}
				written[s.Dot] = true
				for _, there := range after.Siblings {
					c.saw[there.Dot] = c.saw[there.Dot] || string(there.Value) == string(s.Value)
				}
				c.context = c.context.Wrote(after, s.Dot, s.Request)
				if !c.context.Covers(s.Dot) {
					t.Fatalf("the write's own context %v does not cover it", c.context)
				}
				if len(c.context.Own) > causal.OwnMax {
					t.Fatalf("%d own writes", len(c.context.Own))
				}
				replicas[i] = after
			},
			"": func(t *rapid.T) {
				all := causal.Merge(replicas[0], causal.Merge(replicas[1], replicas[2]))
				live := map[causal.Dot]bool{}
				for _, s := range all.Siblings {
					live[s.Dot] = true
				}
				for dot := range written {
					if !live[dot] && !replaced[dot] {
						t.Fatalf("%v is gone, and nobody who had seen it replaced it", dot)
					}
				}
			},
		})
	})
}

// TestContextAfterAWrite puts each kind of sibling beside a client's write, 2:1.
func TestContextAfterAWrite(t *testing.T) {
	sibling := func(actor causal.Actor, value string, id uint64) causal.Sibling {
		return causal.Sibling{Dot: causal.Dot{Actor: actor, Counter: 1}, Value: []byte(value), Tombstone: value == "", Request: request(id)}
	}
	all := vector(1, 1, 2, 1, 3, 1)
	var full causal.Vector
	for i := range uint64(causal.OwnMax) {
		full = append(full, vector(10+i, 1)...)
	}
	type context = causal.Context
	for name, c := range map[string]struct {
		beside     causal.Sibling
		id         uint64
		knew, want context
	}{
		"an unseen value":        {sibling(1, "other", 0), 0, context{Seen: vector(3, 1)}, context{Seen: vector(3, 1), Own: vector(2, 1)}},
		"a seen value":           {sibling(1, "other", 0), 0, context{Seen: vector(1, 1)}, context{Seen: all}},
		"a tombstone":            {sibling(1, "", 0), 0, context{}, context{Seen: all}},
		"an equal value":         {sibling(1, "mine", 0), 0, context{}, context{Seen: all}},
		"another attempt":        {sibling(1, "other", 7), 7, context{}, context{Seen: all}},
		"own writes, all seen":   {sibling(1, "", 0), 7, context{Own: vector(3, 1, 4, 1)}, context{Seen: all, Own: vector(4, 1)}},
		"own writes, one unseen": {sibling(1, "other", 8), 7, context{Own: vector(2, 5, 3, 1, 4, 1)}, context{Own: vector(2, 1, 4, 1)}},
		"too many own writes":    {sibling(1, "other", 8), 7, context{Own: full}, context{Own: vector(2, 1).Join(full[:causal.OwnMax-1])}},
	} {
		mine := sibling(2, "mine", c.id)
		got := c.knew.Wrote(causal.Object{Context: all, Siblings: []causal.Sibling{c.beside, mine}}, mine.Dot, mine.Request)
		if !got.Seen.Equal(c.want.Seen) || !got.Own.Equal(c.want.Own) || got.Empty() {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
	// A retry whose write was replaced has no sibling.
	if got := (context{}).Wrote(causal.Object{Context: all, Siblings: []causal.Sibling{sibling(1, "other", 8)}}, causal.Dot{}, request(7)); !got.Empty() {
		t.Errorf("a retry without a sibling covers %v", got)
	}
}

// TestContextKeepsEarlierOwnWrites: a client writes again and again at one actor, beside the unread sibling (2, 4).
func TestContextKeepsEarlierOwnWrites(t *testing.T) {
	const first, last = 5, 4 + causal.OwnMax
	var c causal.Context
	for counter := uint64(first); counter <= last; counter++ {
		c = causal.Context{Own: vector(2, counter)}.WithOwnOf(c)
	}
	for counter := uint64(1); counter <= last+1; counter++ {
		if got, want := c.Covers(causal.Dot{Actor: 2, Counter: counter}), counter >= first && counter <= last; got != want {
			t.Errorf("covers counter %d: %t, want %t", counter, got, want)
		}
	}
	if err := c.Own.Check(); err != nil || !c.Dots().Equal(vector(2, last)) {
		t.Errorf("dots %v: %v", c.Dots(), err)
	}
	if more := (causal.Context{Own: vector(2, last+1)}).WithOwnOf(c); len(more.Own) != causal.OwnMax {
		t.Errorf("%d own writes", len(more.Own))
	}
	if read := c.Read(causal.Object{Context: vector(2, last)}); len(read.Own) != 0 {
		t.Errorf("own writes after a read that covers them: %v", read.Own)
	}
}
