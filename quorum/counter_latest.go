package quorum

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// A busy counter has a record for each exactly-once increment of the last hours. Asked with
// replica.Parts.Latest, an owner sends only the latest records, and the crdt.Subtotal of all.
// Owners differ mostly in the latest records, because those may still be in flight.
//
//  1. Owners *agree* up to a name, the *cut*, if they have the same sum, and the same subtotal for
//     the records before the cut.
//  2. The read tries a cut behind all records, and then the first name from which every owner has
//     sent all its records.
//  3. If R owners agree, the read merges their other parts as usual, and adds the subtotal. The
//     result is that of reading all records from these owners.
//  4. Otherwise it asks the remaining owners, so that one owner that has missed increments costs
//     only one more answer. If that does not help, the page has [Parts.OwnersDiffer].
//
// A clear needs the records of the increments that still count. So if these are few enough to be
// among the latest, the read does not use the cut behind all records.

// mergeLatest returns the pageMerge for answers to replica.Parts.Latest. It passes the parts that
// R owners have sent to merge.
func mergeLatest(r, limit int, merge pageMerge) pageMerge {
	return func(answers []replica.Message, findDisputes func([]causal.Known)) (Result, Op) {
		cut, isComplete := cutOf(answers)
		switch {
		case !isComplete:
			return Result{}, nil
		case cut == "":
			return merge(answers, findDisputes)
		}
		agreeing, older, err := agreeingOwners(answers, "", r)
		hasFewLive := 0 < older.Live() && older.Live() <= limit
		if err == nil && (agreeing == nil || hasFewLive) {
			agreeing, older, err = agreeingOwners(answers, cut, r)
		}
		switch {
		case err != nil:
			return Result{Err: replica.Errorf(replica.KindCorrupt, "decoding an owner's answer: %v", err)}, nil
		case agreeing == nil:
			return Result{Parts: Parts{OwnersDiffer: true}}, nil
		}
		// To end a dispute takes the answers of all owners, so that is left to a read of all records.
		isDisputed := false
		merged, rest := merge(agreeing, func(all []causal.Known) {
			isDisputed = isDisputed || len(soleRefuters(all)) > 0
		})
		if isDisputed {
			return Result{}, nil
		}
		merged.Parts.Omitted = older
		return merged, rest
	}
}

// cutOf returns the first name from which every owner has sent all its records. It is empty if no owner
// has left out any. The result isComplete is false if an owner has sent the first of several pages
// instead, as release 0.8 does.
func cutOf(answers []replica.Message) (cut string, isComplete bool) {
	for _, m := range answers {
		a := m.(replica.PartsAnswer)
		first := slices.IndexFunc(a.Names, crdt.IsIncrement)
		switch {
		case !a.Done:
			return "", false
		case a.Subtotal == nil:
		case first < 0:
			return "", false
		default:
			cut = max(cut, a.Names[first])
		}
	}
	return cut, true
}

// olderRecords is what an owner has before the cut.
type olderRecords struct {
	sumDigest uint64
	subtotal  crdt.Subtotal
}

// agreeingOwners returns the answers of r owners that agree, without the increments before the cut,
// and the subtotal of those increments. It returns nil if fewer owners agree. An empty cut lies behind
// all records.
func agreeingOwners(answers []replica.Message, cut string, r int) ([]replica.Message, crdt.Subtotal, error) {
	groups := make(map[olderRecords][]replica.Message)
	for _, m := range answers {
		older, rest, err := splitAt(m.(replica.PartsAnswer), cut)
		if err != nil {
			return nil, crdt.Subtotal{}, err
		}
		groups[older] = append(groups[older], rest)
		if len(groups[older]) == r {
			return groups[older], older.subtotal, nil
		}
	}
	return nil, crdt.Subtotal{}, nil
}

// splitAt sums up the increments of an answer that lie before the cut, and returns the answer without them.
func splitAt(a replica.PartsAnswer, cut string) (older olderRecords, rest replica.PartsAnswer, _ error) {
	rest = replica.PartsAnswer{Seen: a.Seen, Done: true}
	var records crdt.Records
	if a.Subtotal != nil {
		records.AddSubtotal(*a.Subtotal)
	}
	for i, name := range a.Names {
		_, part, err := crdt.CutObject(name)
		if err != nil {
			return older, rest, err
		}
		isSum, isPlain := part == sumSuffix, part == ""
		isOlder := !isSum && !isPlain && (cut == "" || name < cut)
		if !isOlder {
			rest.Names = append(rest.Names, name)
			rest.Objects = append(rest.Objects, a.Objects[i])
		}
		var apply func(string, []causal.Sibling) error
		switch {
		case isSum, isOlder && a.Subtotal == nil:
			apply = records.Add
		case !isPlain && !isOlder && a.Subtotal != nil:
			apply = records.Subtract
		default:
			continue
		}
		o, err := causal.DecodeObject(a.Objects[i])
		if err != nil {
			return older, rest, err
		}
		if isSum {
			older.sumDigest = o.Digest()
		}
		if err := apply(part, o.Siblings); err != nil {
			return older, rest, err
		}
	}
	older.subtotal = records.Subtotal()
	return older, rest, nil
}
