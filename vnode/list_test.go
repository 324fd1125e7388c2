package vnode_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode"
)

func TestList(t *testing.T) {
	b := newBench(t)
	for i := range 5 {
		b.step(put(fmt.Sprint(i), fmt.Sprintf("k%d", i), "v", nil))
	}
	b.disk.Sync()
	b.step(vnode.Synced{Batch: b.open[len(b.open)-1]})
	var names []string
	ask := replica.List{Type: "default", Bucket: "b", Limit: 2}
	for {
		a := b.step(request("l", ask))["l"][0].(replica.ListAnswer)
		for _, e := range a.Entries {
			names = append(names, e.Name)
			ask.After, ask.Started = e.Name, true
		}
		if a.Done {
			break
		}
	}
	if fmt.Sprint(names) != "[k0 k1 k2 k3 k4]" {
		t.Fatalf("%v", names)
	}
	a := b.step(request("b", replica.List{Type: "default", Buckets: true}))["b"][0].(replica.ListAnswer)
	if !a.Done || len(a.Entries) != 1 || a.Entries[0].Name != "b" || !a.Entries[0].Live {
		t.Fatalf("%+v", a)
	}
}

// TestListShowsWhatReadsShow: a key has a value and a later deletion as siblings. With last_write_wins, a list says that the
// key has no value.
func TestListShowsWhatReadsShow(t *testing.T) {
	b := newBench(t)
	deletion := put("deletion", "deleted", "", nil)
	m := deletion.Envelope.Message.(replica.Coordinate)
	m.Write.Delete = true
	deletion.Envelope.Message = m
	b.step(put("1", "deleted", "v", nil), deletion)
	b.sync()
	for _, newest := range []bool{false, true, false} {
		b.step(vnode.Installed{Ring: testRing(t, b.owners), BucketTypes: map[string]replica.BucketType{"default": {N: len(b.owners), LastWriteWins: newest}}})
		for _, ask := range []replica.List{{Type: "default", Bucket: "b"}, {Type: "default", Buckets: true}} {
			a := b.step(request("l", ask))["l"][0].(replica.ListAnswer)
			if len(a.Entries) != 1 || a.Entries[0].Live == newest {
				t.Errorf("last write wins: %v, and listed are %+v", newest, a.Entries)
			}
		}
	}
}

// TestListGroups pages through buckets and through objects of a data type. A group is live if any of its keys is.
func TestListGroups(t *testing.T) {
	for _, buckets := range []bool{true, false} {
		b := newOwner(t)
		var want []replica.ListEntry
		for i, group := range [][]string{{"", ""}, {"", "v"}, {"v", ""}, append(make([]string, 1000), "v"), {""}} {
			name := string(crdt.AppendObject(nil, fmt.Sprint(i)))
			want = append(want, replica.ListEntry{Name: name, Live: slices.Contains(group, "v")})
			for j, value := range group {
				m := set(fmt.Sprintf("%s%04d", name, j), value)
				if buckets {
					m.Write.Key.Bucket = name
				}
				b.do(m)
			}
		}
		m := replica.List{Type: "default", Bucket: "b", Buckets: buckets, Wholes: !buckets, Limit: 3}
		first := b.do(m).(replica.ListAnswer)
		m.Started, m.After = true, want[2].Name
		second := b.do(m).(replica.ListAnswer)
		b.equal("done", []bool{first.Done, second.Done}, []bool{false, true})
		got := slices.Concat(first.Entries, second.Entries)
		for i := range got {
			b.equal("given up", got[i].Digest == 0, i == 3)
			got[i].Digest = 0
		}
		b.equal("entries", got, want)
	}
}

// TestKeyIsListedWithTheDotsOfItsValues lists a key whose context has an entry that another owner may have left out.
// A deletion at that owner must still cover what is listed here.
func TestKeyIsListedWithTheDotsOfItsValues(t *testing.T) {
	b := newOwner(t)
	b.do(replicated("k", "v", foreign(2), foreign(1)))
	b.answers(replica.List{Type: "default", Bucket: "b"}, replica.ListAnswer{
		Entries: []replica.ListEntry{{Name: "k", Live: true, Context: covering(foreign(2))}}, Done: true,
	})
}
