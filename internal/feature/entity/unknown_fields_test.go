package entity

import (
	"testing"

	"github.com/ringd/ringd/replica"
)

func TestUnknownFieldsOfAStateStayUntilItIsDeleted(t *testing.T) {
	withMember(t, func(w *world) {
		hasState := func(want string) {
			t.Helper()
			if got := string(w.recordOf("k").State); got != want {
				t.Errorf("the stored state is %s, want %s", got, want)
			}
		}
		w.write(at("k"), []byte(`{"ringd_entity":1,"state":{"Email":"e","notes":["a"]}}`))
		w.do("k", "look", "a")
		w.do("k", "note x, fail", "failed: failed at [a x]")
		w.hasCounts("put 0")
		w.do("k", "note b", "a b")
		w.do("k", "in 1s t", "a b")
		w.pass(2 * overdueAfter)
		hasState(`{"Notes":["a","b","t"],"Email":"e"}`)
		w.do("k", "delete", "a b t")
		w.do("k", "note c", "c")
		hasState(`{"Notes":["c"]}`)

		w.write(at("l"), []byte(`{"ringd_entity":1,"state":{"Notes":["a"],"NOTES":["b"]}}`))
		w.do("l", "note c", kind(replica.KindInternal))
	})
}
