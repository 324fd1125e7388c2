package entity

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica"
)

// list calls the method "list" in partition 0.
func (w *world) list(failAt string) string {
	call := w.newCall("", failAt)
	call.Target, call.Method = replica.TargetPartition, "list"
	return w.send(0, call)
}

// Pages are empty, exactly full, or hold only deleted entities. Another partition and another service have entities too.
func TestEachFindsEveryEntityOfAPartitionOnce(t *testing.T) {
	for _, layout := range []string{"", "1", "111", "1111", "---1", "ddd1", "111ddd", "1dd---ddd11", "3", "41", "223"} {
		for name, with := range map[string]func(*testing.T, func(*world)){"strict": withMember, "merging": withMerging} {
			t.Run(name+" "+layout, func(t *testing.T) {
				with(t, func(w *world) {
					value, _ := saved(0)
					w.write(place{StrictType, "other", keysIn(0, 1)[0]}, value)
					w.do(keysIn(1, 1)[0], "note a", "a")
					want := ""
					for i, key := range keysIn(0, len(layout)) {
						switch layout[i] {
						case '-':
							w.write(at(key), nil)
						case 'd':
							w.do(key, "note a", "a")
							w.do(key, "delete", "a")
						default:
							notes := []string{"a", "b", "c", "d"}[:layout[i]-'0']
							for _, note := range notes {
								w.send(0, w.newCall(key, "note "+note))
							}
							want += fmt.Sprint(key, notes)
						}
					}
					w.is(w.list(""), want)
				})
			})
		}
	}
}

func TestEachStopsAtTheFirstError(t *testing.T) {
	keys := keysIn(0, storePage+1)
	fill := func(w *world) {
		for _, key := range keys {
			w.do(key, "note a", "a")
		}
	}
	withMember(t, func(w *world) {
		fill(w)
		w.is(w.list(keys[1]), "failed: stopped after "+keys[0]+"[a]")
		w.setFaults(func(o op) (f fault) {
			if o.name == "scan" && len(w.ops) > 1 {
				f.end = refused
			}
			return f
		})
		w.forgetOps()
		w.is(w.list(""), kind(replica.KindUnavailable))
		w.setFaults(nil)
		w.write(at(keys[1]), []byte("no record"))
		w.is(w.list(""), "failed: key")
		w.write(at(keys[1]), []byte(`{"ringd_entity":1,"state":{"Notes":7}}`))
		w.is(w.list(""), "failed: the stored state does not fit")
	})
	withMerging(t, func(w *world) {
		fill(w)
		w.failNext("page", fault{end: overloaded})
		w.is(w.list(""), kind(replica.KindOverloaded))
	})
}
