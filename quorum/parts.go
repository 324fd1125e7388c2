package quorum

import (
	"slices"
	"strings"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
)

// Part is one part of a data type's object, such as an element of a set. It always has a value: deleted parts are
// not returned.
type Part struct {
	Name   string
	Object causal.Object
}

// Parts is a merged page of parts, in the order of their names. It has all parts up to Through that have a value.
// Done says that there are no parts after Through.
type Parts struct {
	Parts   []Part
	Through string
	Done    bool
}

// NewPartsPage returns the op that reads the page of parts that ask describes. It does not ask fallbacks, and
// repairs nothing: that is left to anti-entropy.
func NewPartsPage(v View, ask replica.Parts) *Page {
	return newPage(v, ask, func(answers []replica.Message) (Result, Op) {
		merge := mergeKnown
		if v.Quorums.Linearizable {
			merge = func(all []causal.Known) causal.Object { return causal.LatestRegister(len(v.Owners), all...) }
		}
		parts, err := mergeParts(answers, merge)
		return Result{Parts: parts, Err: err}, nil
	})
}

func mergeParts(answers []replica.Message, merge func([]causal.Known) causal.Object) (Parts, *replica.Error) {
	out := Parts{Done: true}
	var limit reach
	byName := make(map[string][]causal.Known)
	for i := range answers {
		a := answers[i].(replica.PartsAnswer)
		out.Done = out.Done && a.Done
		if n := len(a.Names); n > 0 {
			limit.upTo(a.Names[n-1], a.Done)
		}
		for _, name := range a.Names {
			byName[name] = make([]causal.Known, len(answers))
		}
	}
	for i := range answers {
		a := answers[i].(replica.PartsAnswer)
		for _, all := range byName {
			all[i].Seen = a.Seen // also for parts that this owner does not have
		}
		for j, name := range a.Names {
			o, err := causal.DecodeObject(a.Objects[j])
			if err != nil {
				return out, replica.Errorf(replica.KindCorrupt, "an owner's answer: %v", err)
			}
			byName[name][i].Object = o
		}
	}
	for name, all := range byName {
		if !limit.covers(name) {
			continue
		}
		out.Through = max(out.Through, name)
		merged := merge(all)
		if merged.Live() {
			out.Parts = append(out.Parts, Part{name, merged})
		}
	}
	slices.SortFunc(out.Parts, func(a, b Part) int { return strings.Compare(a.Name, b.Name) })
	if limit.bounded {
		out.Through = limit.through
	}
	return out, nil
}

// mergeKnown merges what several vnodes know of a key. A sibling that one of them has seen, and no longer has, is
// left out. The context of the result does not include the vnodes' seen.
func mergeKnown(all []causal.Known) causal.Object {
	var plain, judged causal.Object
	for _, k := range all {
		o := k.Object
		plain = causal.Merge(plain, o)
		o.Context = o.Context.Join(k.Seen)
		judged = causal.Merge(judged, o)
	}
	if judged.Live() {
		plain.Siblings = judged.Siblings
		return plain
	}
	isValue := func(s causal.Sibling) bool { return !s.Tombstone }
	plain.Siblings = slices.DeleteFunc(slices.Clone(plain.Siblings), isValue)
	return plain
}
