package grpc

import (
	"fmt"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// A client that follows the cursors gets every unexpired element once, whatever the sizes of the pages are.
func TestFetchPages(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for _, name := range "abcdefg" {
			e := element(string(name))
			if name == 'c' || name == 'd' {
				e.Object.Siblings[0].Expiry = time.Now().UnixMilli() - 1
			}
			f.parts = append(f.parts, e)
		}
		for f.pageMax = 1; f.pageMax <= 7; f.pageMax++ {
			for limit, want := range []string{"abefg|", "a|b|e|f|g|", "ab|ef|g|", "abe|fg|", "abef|g|", "abefg|"} {
				got := ""
				for cursor := []byte(nil); (got == "" || len(cursor) > 0) && len(got) < 20; got += "|" {
					page := f.ask(requestFor("fetch", "set", fmt.Sprintf("limit:%d cursor:%q", limit, cursor))).GetFetch()
					for _, e := range page.Entries {
						got += string(e.GetElement())
					}
					cursor = page.Cursor
				}
				equal(t, fmt.Sprintf("pages of %d, limit %d", f.pageMax, limit), got, want)
			}
			wantMessage(t, f.ask(requestFor("fetch", "set", "count_only:true")), "fetch{count:5}")
			f.failEachCall(f.ask, requestFor("fetch", "set", ""))
			f.failEachCall(f.ask, requestFor("fetch", "set", "count_only:true"))
		}
	})
}

// A response ends with the entry that reaches fetchBytes.
func TestFetchOfLargeValues(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for _, name := range []string{"a", "b", "c"} {
			f.parts = append(f.parts, partOf(crdt.Part{Fields: []crdt.Field{{Kind: crdt.Register, Name: name}}}, oneMiB[:fetchBytes/2]))
		}
		for _, f.pageMax = range []int{1, 3} {
			got := f.ask(requestFor("fetch", "map", "")).GetFetch()
			equal(t, "entries", len(got.Entries), 2)
			equal(t, "cursor", string(got.Cursor), f.parts[1].Name)
		}
	})
}

// Every read for a counter has the client's options, and the parts of a counter count as one entry.
func TestFetchCounter(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.parts, f.pageMax = counterParts(), 2
		f.result.Object = f.parts[1].Object
		equal(t, "count", f.ask(requestFor("fetch", "counter", readFields)).GetFetch().Entries[0].GetCounter(), 1111)
		first := partsCall{replica.Parts{Key: partKey("counter", crdt.Part{}), Limit: fetchMax}, readOptions}
		second := first
		second.After = f.parts[1].Name
		latest := partsCall{new(quorum.CounterRead).Latest(first.Key), readOptions} // the fixture answers with a first page
		sum := replica.Get{Key: partKey("counter", crdt.Folded()), Options: readOptions}
		f.wantCalls(latest, first, second, sum)
		wantMessage(t, f.ask(requestFor("fetch", "counter", readFields+"count_only:true limit:1")), "fetch{count:1}")
		f.wantCalls(latest, first, second, sum)
		f.failEachCall(f.ask, requestFor("fetch", "counter", ""))
		f.parts = nil
		wantMessage(t, f.ask(requestFor("fetch", "counter", "")), "fetch{}")
		wantMessage(t, f.ask(requestFor("fetch", "counter", "count_only:true")), "fetch{}")
	})
}

// A single element is shown until it expires. Its context is returned in any case.
func TestFetchElement(t *testing.T) {
	onEveryRoute(t, func(t *testing.T, f *fixture, ask askFunc) {
		k, r := partKey("map", elementPart("a", setPath...)), requestFor("fetch", "map", readFields+setField+`element:"a"`)
		sealed := f.sealed(k, storedContext)
		expiry := time.Now().UnixMilli() + 1
		f.result.Object = objectOf(causal.Sibling{Expiry: expiry})
		wantMessage(t, ask(r).GetFetch(), sealed+fmt.Sprintf(`entries{element:"a" expiry_unix_ms:%d `, expiry)+setField+sealed+"}")
		f.wantCalls(replica.Get{Key: k, Options: readOptions})
		time.Sleep(time.Second)
		wantMessage(t, ask(r).GetFetch(), sealed)
		ask(requestFor("fetch", "growset", `element:""`))
		f.wantCalls(replica.Get{Key: partKey("growset", elementPart(""))})
	})
}

// Registers and flags ignore siblings that had expired before the last write. Each entry has its path, and a context for its own part.
func TestEntriesOfMaps(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		const second = 1000 << 16 // as a timestamp
		on, off := causal.Sibling{Value: crdt.Enabled, Time: second}, causal.Sibling{Value: crdt.Disabled, Time: 2 * second}
		expired := causal.Sibling{Value: crdt.Enabled, Time: 2, Expiry: 1}
		for _, c := range []struct {
			kind        crdt.Kind
			disableWins bool
			object      causal.Object
			want        string
		}{
			{crdt.Register, false, objectOf(on, off, expired), `register:"\x00"`},
			{crdt.Flag, false, objectOf(on, off), "flag:true"},
			{crdt.Flag, true, objectOf(on, off), "flag:false"},
			{crdt.Flag, false, objectOf(off, expired), "flag:false"},
		} {
			f.setType("map", func(b *replica.BucketType) { b.Data.DisableWins = c.disableWins })
			k := partKey("map", crdt.Part{Fields: []crdt.Field{{Kind: c.kind, Name: "f"}}})
			f.parts = []quorum.Part{{Name: k.Key, Object: c.object}}
			sealed := f.sealed(k, causal.Context{Seen: c.object.Context})
			wantMessage(t, f.ask(requestFor("fetch", "map", "")).GetFetch(), fmt.Sprintf(`entries{fields{kind:%d name:"f"} %s %s}`, c.kind, c.want, sealed))
			wantMessage(t, f.ask(requestFor("fetch", "map", setField)), "fetch{}")
		}
	})
}

// A part that can't be decoded fails the request. It is not taken for zero.
func TestMalformedParts(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.parts = []quorum.Part{partOf(crdt.Part{}, []byte{0xff})}
		for _, r := range []string{requestFor("fetch", "counter", ""), requestFor("fetch", "hll", ""), requestFor("update", "counter", "changes{clear:true}")} {
			equal(t, r, codes.Code(f.ask(r).GetError().GetCode()), codes.Internal)
		}
	})
}

// All pages of a request share one timeout: the request's, or else that of the bucket type.
func TestPagesShareTheTimeout(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.setType("set", func(b *replica.BucketType) { b.Time = 4 * time.Second })
		f.parts, f.pageMax, f.latency = []quorum.Part{element("a"), element("b"), element("c")}, 1, 3*time.Second
		for r, want := range map[string]time.Duration{
			requestFor("fetch", "set", ""):                                 4 * time.Second,
			requestFor("fetch", "set", readFields):                         7 * time.Second,
			requestFor("update", "set", "changes{clear:true}"):             4 * time.Second,
			requestFor("update", "set", "changes{clear:true}"+writeFields): 7 * time.Second,
		} {
			began := time.Now()
			equal(t, r, codes.Code(f.ask(r).GetError().GetCode()), codes.DeadlineExceeded)
			equal(t, r, time.Since(began), want)
		}
	})
}
