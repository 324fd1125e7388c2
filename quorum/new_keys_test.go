package quorum_test

import (
	"strings"
	"testing"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// putsOf returns a put for each letter, which is its key.
func putsOf(keys string, ifAbsent bool) (writes []replica.Write) {
	for _, k := range keys {
		writes = append(writes, replica.Write{Key: replica.Key{Type: "default", Key: string(k)}, IfAbsent: ifAbsent})
	}
	return writes
}

// taking returns the answer of a vnode that takes some of the puts. Each gets its index plus one as its counter.
func taking(writes []replica.Write, taken ...int) replica.Prepared {
	p := preparedOf(written(1, uint64(taken[0]+1)))
	for _, i := range taken[1:] {
		p.Also = append(p.Also, replica.Item{Key: writes[i].Key, Object: preparedOf(written(1, uint64(i+1))).Object})
	}
	p.Taken = taken
	return p
}

// wantCounters checks the counter in the context of each put, which is 0 for a put that was left out.
func (d *driver) wantCounters(want ...uint64) {
	d.t.Helper()
	if d.result == nil || d.result.Err != nil {
		d.t.Fatalf("the result is %+v", d.result)
	}
	var got []uint64
	for _, w := range d.result.Written {
		got = append(got, w.Context.Seen.Get(causal.Actor(1)))
	}
	wantSame(d.t, "counters", got, want)
}

func TestNewKeysShareOnePut(t *testing.T) {
	writes := putsOf("wxyz", false)
	d := drive(t, quorum.NewPutOfNewKeys(viewAt("a", "c"), writes))
	wantSame(t, "puts for the vnode", d.sent("a").(replica.Coordinate).NewKeys, writes)
	prepared := taking(writes, 1, 3)
	d.answer("a", prepared)
	store := replica.Store{Key: writes[1].Key, Object: prepared.Object, Also: prepared.Also}
	wantSame(t, "message to an owner", d.sent("b"), store)
	store.Slot = 2
	wantSame(t, "hint for the owner that is down", d.sent("d"), store)
	d.answer("b", replica.StoreAnswer{Durable: true})
	wantSame(t, "result after one acknowledgement", d.result, nil)
	d.answer("a", replica.Committed{})
	d.wantCounters(0, 2, 0, 4)
}

func TestATableIsAnsweredWhenNoOwnerIsPending(t *testing.T) {
	for name, end := range map[string]func(*driver){
		"the third owner stores it": func(d *driver) { d.answer("c", replica.StoreAnswer{Durable: true}) },
		"it refuses, and a fallback keeps a hint": func(d *driver) {
			d.answer("c", refused(replica.KindUnavailable))
			d.answer("d", replica.StoreAnswer{Durable: true})
		},
		"it is silent until the deadline": (*driver).tick,
	} {
		t.Run(name, func(t *testing.T) {
			writes := putsOf(strings.Repeat("k", quorum.TableWritesMin), false)
			d := drive(t, quorum.NewPutOfNewKeys(viewAt("a", ""), writes))
			d.answer("a", taking(writes, 0))
			d.answer("a", replica.Committed{})
			d.answer("b", replica.StoreAnswer{Durable: true})
			wantSame(t, "result after two acknowledgements", d.result, nil)
			end(d)
			d.wantCounters(append([]uint64{1}, make([]uint64, len(writes)-1)...)...)
		})
	}
}

func TestNewKeysWithIfAbsentAskAMajority(t *testing.T) {
	v, writes := viewAt("a", ""), putsOf("wxyz", true)
	v.Quorums.R = 1
	d := drive(t, quorum.NewPutOfNewKeys(v, writes))
	d.answer("a", replica.FindNewAnswer{IsNew: []bool{true, true, false, true}})
	d.answer("b", replica.FindNewAnswer{IsNew: []bool{true}}) // malformed, so it does not count
	d.answer("c", replica.FindNewAnswer{IsNew: []bool{false, true, true, true}})
	left := d.sent("a").(replica.Coordinate).NewKeys
	wantSame(t, "puts for the vnode", left, putsOf("xz", true))
	d.answer("a", taking(left, 1))
	wantSame(t, "key for an owner", d.sent("b").(replica.Store).Key, writes[3].Key)
	d.answer("a", replica.Committed{})
	d.answer("b", replica.StoreAnswer{Durable: true})
	d.wantCounters(0, 0, 0, 2)
}

// A caller may repeat the puts one by one only if the bundle has had no effect, and has left them time.
func TestNewKeysThatFail(t *testing.T) {
	strict := viewAt("a", "")
	strict.Quorums.Linearizable = true
	sloppy := viewAt("a", "")
	sloppy.Quorums.Sloppy = true
	wait := func(d *driver) {
		for d.result == nil {
			d.tick()
		}
	}
	for name, c := range map[string]struct {
		view                   quorum.View
		ifAbsent, leavesAllOut bool
		fail                   func(*driver)
	}{
		"no owner":          {viewAt("d", ""), false, true, func(*driver) {}},
		"strict":            {strict, false, true, func(*driver) {}},
		"the vnode refuses": {viewAt("a", ""), false, true, func(d *driver) { d.answer("a", refused(replica.KindNotOwner)) }},
		"no majority": {viewAt("a", ""), true, true, func(d *driver) {
			d.answer("b", nil)
			d.answer("c", refused(replica.KindUnavailable))
		}},
		"no answer in time":                    {viewAt("a", ""), true, false, wait},
		"silent owners, where fallbacks count": {sloppy, true, true, wait},
		"too few acknowledgements": {viewAt("a", "de"), false, false, func(d *driver) {
			d.answer("a", taking(nil, 0))
			d.answer("b", nil)
			d.answer("c", nil)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			d := drive(t, quorum.NewPutOfNewKeys(c.view, putsOf("xy", c.ifAbsent)))
			if c.fail(d); c.leavesAllOut {
				d.wantCounters(0, 0)
			} else if d.result == nil || d.result.Err == nil {
				t.Errorf("the result is %+v", d.result)
			}
		})
	}
}
