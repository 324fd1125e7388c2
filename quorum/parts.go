package quorum

import (
	"cmp"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// Part is one part of a data type's object, such as an element of a set, or a key of a range.
// Unless it is Unconfirmed, it has a value: deleted parts are not returned.
type Part struct {
	Name   string
	Object causal.Object
	// Unconfirmed is true if the owners' answers don't prove the key's current state. Object is then
	// only a guess, or empty. Only [NewScan] and [NewRangesRead] set it.
	Unconfirmed bool
}

// Parts is a page of parts, merged from several owners and sorted by name (descending for a reverse
// range). It holds every part that has a value, up to and including the name in the field Through.
// Done is true if this is the last page.
type Parts struct {
	Parts   []Part
	Through string
	Done    bool
	// First is the first name that an owner has sent, even if that part is deleted. [NewScan] leaves it empty.
	First string
	// Unsettled lists the deleted parts in this page whose deletion has not reached all of the
	// answering owners, so that another read may still show a value. For strict keys, it lists the keys
	// that have no value and are in use by a transaction. Only [NewPartsPage] sets it.
	Unsettled []Part
	// Removals lists the deleted counter parts in this page that still affect the counter's value (see
	// crdt.HasRemoval). Only [NewPartsPage] sets it.
	Removals []Part
	// Omitted is the subtotal of the increments that a read with replica.Parts.Latest has left out. Such
	// a read has succeeded only if it is Done. If it has OwnersDiffer, a higher limit may help.
	Omitted      crdt.Subtotal
	OwnersDiffer bool
}

// Counted returns the parts that make up the values of counters, in order: those with a value, and the Removals.
func (p Parts) Counted() []Part {
	all := slices.Concat(p.Parts, p.Removals)
	slices.SortFunc(all, func(a, b Part) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// NewPartsPage returns the op that reads the requested page of an object's parts. It does not ask
// fallbacks, and repairs nothing: that is left to anti-entropy.
func NewPartsPage(v View, ask replica.Parts) *Page {
	return &Page{*follow(v, ask.Key.Type, func(v View) Op { return newPartsRead(v, ask) })}
}

func newPartsRead(v View, ask replica.Parts) *pageRead { return newPartsReadWithSum(v, ask, Part{}) }

// newPartsReadWithSum is like newPartsRead. If the page begins among a counter's increments, sum may
// be that counter's sum.
func newPartsReadWithSum(v View, ask replica.Parts, sum Part) *pageRead {
	merge := func(answers []replica.Message, findDisputes func([]causal.Known)) (Result, Op) {
		folded := foldedIncrements{after: ask.After, sum: sum}
		var unsettled, removals []Part
		judge := func(name string, all []causal.Known) Part {
			if !v.Quorums.HasParts || !folded.explainsDispute(name, all) {
				findDisputes(all)
			}
			if v.Quorums.Linearizable {
				o := causal.LatestRegister(v.class(), all...)
				if !o.Live() && o.IsUnsettled() {
					unsettled = append(unsettled, Part{Name: name, Object: o})
				}
				return Part{Object: o}
			}
			o := mergeKnown(all)
			folded.noteSum(name, o)
			lacks := func(k causal.Known) bool {
				return k.Object.Live() || !k.Object.Context.Join(k.Seen).Dominates(o.Context)
			}
			if !o.Live() && slices.ContainsFunc(all, lacks) {
				unsettled = append(unsettled, Part{Name: name, Object: o})
			}
			if v.Quorums.HasParts && !o.Live() && crdt.HasRemoval(o) {
				removals = append(removals, Part{Name: name, Object: o})
			}
			return Part{Object: o}
		}
		var shareOfName func(string) int
		if v.clusterState != nil {
			shareOfName = sharesIn(v.clusterState.Ring, v.clusterState.BucketTypes[ask.Key.Type], ask.Key.Bucket)
		}
		parts, err := mergeParts(answers, false, shareOfName, judge)
		if folded.missingSum != "" {
			return Result{}, newSumThenPage(v, ask, folded.missingSum)
		}
		parts.Unsettled = unsettled
		parts.Removals = removals
		return Result{Parts: parts, Err: err}, nil
	}
	if ask.Latest {
		merge = mergeLatest(v.Quorums.R, ask.Limit, merge)
	}
	return newPage(v, ask, merge)
}

// sharesIn returns a function that maps a key in the given bucket to the index of its cell within
// its partition. Cells are the subdivisions of a partition that are replicated between sites.
func sharesIn(placement *ring.Ring, t replica.BucketType, bucket string) func(name string) int {
	return func(name string) int {
		return t.Hash(placement, bucket, t.Object(replica.Key{Key: name})) / placement.Partitions()
	}
}

// partResolver computes the state of the named part from the owners' replicas of it.
type partResolver func(name string, all []causal.Known) Part

// mergeParts merges the owners' pages, in descending order if reverse is set. The result ends as
// soon as the page of an owner with further names is exhausted. The function shareOfName selects
// the vector in PartsAnswer.Imported that applies to a name; if it is nil, those vectors are
// ignored.
func mergeParts(
	answers []replica.Message, reverse bool, shareOfName func(string) int, judge partResolver,
) (Parts, *replica.Error) {
	pages, all := make([]ownerPage, len(answers)), make([]causal.Known, len(answers))
	for i := range answers {
		pages[i] = ownerPage{PartsAnswer: answers[i].(replica.PartsAnswer), reverse: reverse}
	}
	var out Parts
	for !slices.ContainsFunc(pages, ownerPage.isCut) {
		name, ok := firstName(pages)
		if !ok {
			out.Done = true
			break
		}
		for i := range pages {
			var err error
			all[i], err = pages[i].take(name)
			if err != nil {
				return out, replica.Errorf(replica.KindCorrupt, "decoding an owner's answer: %v", err)
			}
			if imported := pages[i].Imported; len(imported) > 0 && shareOfName != nil {
				all[i].Seen = all[i].Seen.Join(imported.At(shareOfName(name)))
			}
		}
		out.First = cmp.Or(out.First, name)
		out.Through = name
		if part := judge(name, all); part.Unconfirmed || part.Object.Live() {
			part.Name = name
			out.Parts = append(out.Parts, part)
		}
	}
	if !out.Done && out.Through == "" {
		return out, replica.Errorf(replica.KindCorrupt,
			"merging pages: an owner sent an empty page that is not its last")
	}
	return out, nil
}

// ownerPage is a cursor over one owner's page during a merge.
type ownerPage struct {
	replica.PartsAnswer
	reverse bool
	taken   int
}

// isCut reports whether the page is used up although the owner has more names.
func (p ownerPage) isCut() bool { return p.taken == len(p.Names) && !p.Done }

// next returns the index of the next name to merge. It reports false if the page is exhausted.
func (p *ownerPage) next() (i int, ok bool) {
	i = p.taken
	if p.reverse {
		i = len(p.Names) - 1 - p.taken
	}
	return i, p.taken < len(p.Names)
}

// take returns the owner's replica of the named part, and advances the cursor past it. If the owner
// lacks the part, the result holds only the owner's seen vector.
func (p *ownerPage) take(name string) (k causal.Known, err error) {
	k.Seen = p.Seen
	if i, ok := p.next(); ok && p.Names[i] == name {
		k.Object, err = causal.DecodeObject(p.Objects[i])
		p.taken++
	}
	return k, err
}

// firstName returns the name that comes next in merge order across all pages.
func firstName(pages []ownerPage) (name string, found bool) {
	for j := range pages {
		p := &pages[j]
		if i, ok := p.next(); ok && (!found || (p.Names[i] < name) != p.reverse) {
			name, found = p.Names[i], true
		}
	}
	return name, found
}

// mergeKnown merges what several vnodes know of a key. A sibling that one of them has seen, and no
// longer has, is left out. The context of the result does not include the vnodes' seen vectors.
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
