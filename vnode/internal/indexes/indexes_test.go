package indexes_test

import (
	"strings"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/indexes"
	"github.com/ringd/ringd/vnode/internal/memberindex"
	"github.com/ringd/ringd/vnode/internal/parttest"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

var city = []string{"city"}

// open loads the indexes of v, whose bucket type gets the given ones.
func open(v *parttest.Vnode, names []string) *indexes.Indexes {
	v.View.Types["t"] = view.BucketType{Class: parttest.Class, Indexes: names, Separator: "/"} // with local copies
	group := indexes.NewCatalog(v.View, func() uint64 { return 0 })
	group.Update()
	ix := group.New(v.Batch)
	v.Must(ix.Load())
	return ix
}

// query returns the keys in the index "city" in the order of their terms, or "refused".
func query(v *parttest.Vnode, ix *indexes.Indexes) (keys string) {
	if ix.Scan(&replica.Range{Type: "t", Bucket: "b", Index: "city"}, v.Batch.Scan, func(_ string, s records.StoredObject) bool {
		keys += s.Key.Key
		return true
	}) != nil {
		return "refused"
	}
	return keys
}

func build(v *parttest.Vnode, ix *indexes.Indexes) (isDone bool) {
	answer, err := ix.Build()
	v.Must(err)
	return answer.Done
}

func TestEntriesFollowChanges(t *testing.T) {
	v := parttest.New(t)
	ix := open(v, city)
	bern := v.Put("a", `{"city":"Bern"}`)
	v.Must(ix.Change(parttest.Key("a"), causal.Object{}, bern))
	v.Must(ix.Change(parttest.Key("b"), causal.Object{}, v.Put("b", `{"city":"Oslo"}`)))
	v.Equal("keys", query(v, ix), "ab")
	v.Must(ix.Change(parttest.Key("a"), bern, v.Put("a", `{"city":"Rome"}`)))
	v.Equal("keys after a change", query(v, ix), "ba")
}

func TestBuildContinuesAfterARestart(t *testing.T) {
	v := parttest.New(t)
	for _, name := range strings.Split("abcde", "") {
		v.Put(name, `{"city":"Bern"}`)
	}
	v.Equal("done after one page", build(v, open(v, city)), false)
	v.Commit()
	v.Restart()
	ix := open(v, city)
	v.Equal("keys of a half-built index", query(v, ix), "refused")
	v.Equal("done after two pages", build(v, ix), true)
	v.Equal("keys", query(v, ix), "abcde")

	open(v, nil)
	hasEntries, err := v.Batch.HasAny(storage.TermsRange(uint32(v.Batch.ID)))
	v.Must(err)
	v.Equal("a removed index has entries", hasEntries, false)
}

func TestBuildContinuesAfterAPageOfLargeValues(t *testing.T) {
	v := parttest.New(t)
	large := `{"city":"Bern","notes":"` + strings.Repeat("x", 200<<10) + `"}`
	v.Put("a", large)
	v.Put("b", large)
	ix := open(v, city)
	v.Equal("done after one large value", build(v, ix), false)
	v.Equal("keys of a half-built index", query(v, ix), "refused")
	v.Equal("done after both", build(v, ix), true)
	v.Equal("keys", query(v, ix), "ab")
}

func TestWrongEntryResetsTheIndex(t *testing.T) {
	v := parttest.New(t)
	ix := open(v, city)
	v.Must(ix.Change(parttest.Key("a"), causal.Object{}, v.Put("a", `{"city":"Bern"}`)))
	v.Put("a", `{"city":"Oslo"}`)
	v.Commit()
	v.Equal("missing and surplus entries, member-wide and local", len(ix.WrongEntries(v.Disk)), 4)
	v.Equal("keys", query(v, ix), "refused")
	build(v, ix)
	v.Equal("keys after the build", query(v, ix), "a")
}

// Release 0.6 stores a status for the indexes of empty types too.
func TestStatusOfAnEmptyTypeIsDropped(t *testing.T) {
	v := parttest.New(t)
	ix := open(v, city)
	v.Must(ix.Change(parttest.Key("a"), causal.Object{}, causal.Object{}))
	v.Equal("has a status", ix.Covers("t"), true)
	v.Commit()
	v.Restart()
	ix = open(v, city)
	v.Equal("has a status after a restart", ix.Covers("t"), false)
	v.Equal("keys", query(v, ix), "")
}

// The vnode has not yet looked for objects of the type, so it can't know that the index is empty.
func TestNewIndexIsNotEmptyBeforeTheVnodeHasFollowed(t *testing.T) {
	v := parttest.New(t)
	v.Put("a", `{"city":"Bern"}`)
	group := indexes.NewCatalog(v.View, func() uint64 { return 0 })
	group.Update()
	ix := group.New(v.Batch)
	v.Must(ix.Load())
	v.View.Types["t"] = view.BucketType{Class: parttest.Class, Indexes: city}
	group.Update()
	v.Equal("keys", query(v, ix), "refused")
}

// A page that ended early without an error would count as the end of the index.
func TestQueryThatSkipsTooManyEntriesIsRefused(t *testing.T) {
	v := parttest.New(t)
	ix := open(v, city)
	foreign := memberindex.Share{Type: "t", Index: "city", Partition: v.Batch.ID + 1}.AppendKey(nil, "b", "name")
	scan := func(_, _ []byte, yield func(key, value []byte) bool) error {
		for range 1 << 20 {
			if !yield(foreign, nil) {
				break
			}
		}
		return nil
	}
	err := ix.Scan(&replica.Range{Type: "t", Bucket: "b", Index: "city"}, scan, nil)
	v.Equal("it is refused", err != nil && replica.KindOf(err) == replica.KindUnavailable, true)
}
