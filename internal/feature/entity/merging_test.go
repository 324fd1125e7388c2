package entity

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
)

// bag is the state of a merging entity: one set.
type bag struct {
	*Handle
	MapState
}

// mergingService returns the service "s" with a merging state. Its scripts know note, has, aside, delete, fail and panic.
func mergingService() *Definition {
	return &Definition{
		Name: "s", Kind: Merging, BucketType: MergingType, Limits: testLimits,
		New: func(h *Handle) (entity, state any) {
			b := &bag{Handle: h}
			return b, b
		},
		MapOf: func(state any) *MapState { return &state.(*bag).MapState },
		Methods: map[string]func(context.Context, any, []byte) ([]byte, error){
			"do": func(_ context.Context, e any, script []byte) ([]byte, error) {
				b := e.(*bag)
				for step := range strings.SplitSeq(string(script), ", ") {
					switch verb, word, _ := strings.Cut(step, " "); verb {
					case "note":
						b.Add("f", word)
					case "has":
						return fmt.Append(nil, b.Contains("f", word)), nil
					case "aside":
						var reading sync.WaitGroup
						reading.Go(func() { b.Contains("f", word) })
						reading.Wait()
					case "delete":
						b.Delete()
					case "fail":
						return nil, errors.New("no")
					case "panic":
						panic("no")
					}
				}
				return []byte(strings.Join(b.Set("f"), " ")), nil
			},
		},
		PartitionMethods: listMethod(func(state any) []string { return state.(*bag).Set("f") }),
	}
}

func withMerging(t *testing.T, test func(*world)) {
	t.Helper()
	inWorld(t, func(w *world) {
		w.services = []*Definition{mergingService()}
		w.start(0)
		test(w)
	})
}

func TestAMergingEntityShowsOnlyWhatIsStored(t *testing.T) {
	for _, c := range []struct {
		script, step string
		end          end
		want, then   string
	}{
		{"note b, fail", "", served, "failed:", "a"},
		{"delete, fail", "", served, "failed:", "a"},
		{"note b, panic", "", served, kind(replica.KindInternal), "a"},
		{"note b, delete", "", served, "a b", ""},
		{"note b", "add", refused, kind(replica.KindUnavailable), "a"},
		{"note b", "add", overloaded, kind(replica.KindOverloaded), "a"},
		{"note b", "add", dropped, kind(replica.KindUnknown), "a"},
		{"note b", "add", unanswered, kind(replica.KindUnknown), "a b"},
		{"at most once, note b", "add", refused, kind(replica.KindAborted), "a"},
		{"delete", "clear", refused, kind(replica.KindUnavailable), "a"},
		{"delete", "clear", unanswered, kind(replica.KindUnknown), ""},
	} {
		t.Run(fmt.Sprintf("%s: %s is %s", c.script, c.step, c.end), func(t *testing.T) {
			withMerging(t, func(w *world) {
				w.do("k", "note a", "a")
				w.failNext(c.step, fault{end: c.end})
				w.do("k", c.script, c.want)
				w.forgetOps()
				w.do("k", "look", c.then)
				w.hasCounts("add 0, clear 0")
			})
		})
	}
}

func TestAMergingEntityReadsItsStateOnceASecond(t *testing.T) {
	withMerging(t, func(w *world) {
		w.start(1)
		w.do("k", "note a", "a")
		w.is(w.send(1, w.newCall("k", "note b, note c, note d")), "a b c d")
		w.pass(mergeEvery - time.Nanosecond)
		w.do("k", "look", "a")
		w.pass(time.Nanosecond)
		w.failNext("page", fault{end: refused})
		w.do("k", "note e", kind(replica.KindUnavailable))
		w.forgetOps()
		w.do("k", "look", "a b c d")
		w.do("k", "look", "a b c d")
		w.hasCounts("page 3, add 0") // one finds that the map is large
	})
}

func TestAMergingEntityReadsFromOneOwnerOnlyWithoutAMajority(t *testing.T) {
	fromOne := func(w *world) (is bool) {
		w.locked(func() { is = slices.ContainsFunc(w.ops, func(o op) bool { return o.isFromOne }) })
		return is
	}
	withMerging(t, func(w *world) {
		w.failNext("page", fault{delay: time.Minute})
		if w.do("slow", "look", kind(replica.KindUnavailable)); fromOne(w) {
			t.Error("with a majority, one owner was enough")
		}
		w.failNext("page", fault{delay: time.Minute})
		losing := w.begin(0, "losing", "note a")
		w.pass(time.Second)
		w.isMinority.Store(true)
		losing("a")
		w.forgetOps()
		if w.do("lost", "note a", "a"); !fromOne(w) || w.count("page") != 1 {
			t.Error("without a majority, the entity has not read from one owner at once")
		}
	})
}

func TestALargeMergingEntityReadsWhatItsHandlerTouches(t *testing.T) {
	withMerging(t, func(w *world) {
		w.do("k", "note a, note b, note c, note d, note e, note f, note g, has a", "true")
		w.pass(mergeEvery)
		w.forgetOps()
		w.do("k", "note h, has h", "true")
		w.hasCounts("page 1, has 0")
		w.forgetOps()
		w.do("k", "has g", "true")
		w.do("k", "has g", "true")
		w.do("k", "has x", "false")
		w.hasCounts("page 0, has 2")
		for _, script := range []string{"note i, has e", "note i, aside e, has i"} {
			w.failNext("has", fault{end: refused})
			w.do("k", script, kind(replica.KindUnavailable))
		}
		w.do("k", "note j", "a b c d e f g h j")
	})
}

func TestAMergingEntityIsDeletedWithoutAMajority(t *testing.T) {
	withMerging(t, func(w *world) {
		w.do("k", "note a", "a")
		w.isMinority.Store(true)
		w.setFaults(func(o op) (f fault) {
			if !o.isFromOne {
				f.end = refused
			}
			return f
		})
		w.do("k", "delete", "a")
		w.do("k", "look", "")
	})
}
