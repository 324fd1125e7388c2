package pass

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ringd/ringd/replica"
)

// VerifyResult holds the results of a verification so far. A verification compares the dots (write
// ids) of values, at all owners of each site.
type VerifyResult struct {
	// CellsLeft counts the cells (subsets of the keys) still to be verified. Once it is 0, the other
	// counts are complete, unless Err is set.
	CellsLeft int
	Err       *replica.Error
	// Keys counts the keys with a value at either site. Differing counts the keys that differed in both
	// passes, and were unchanged in between. Changing counts the keys that differed in the second pass,
	// but were written since the first.
	Keys, Differing, Changing int
	// Examples holds the first examplesMax differing keys.
	Examples []Difference
	// Found is filled in instead of the key counts and Examples if Config.Mend is set.
	Found Findings
}

// Difference is a key whose values differ between the sites. Here and There are hashes of the
// values, or 0 if the site has none.
type Difference struct {
	Key         replica.Key
	Here, There uint64
}

const (
	examplesMax = 100
	// suspectsMax limits how many differing keys a verification remembers from its first pass, to
	// recheck them in the second. It is divided evenly among the cells (subsets of the keys). A cell
	// over its limit can't tell which keys were merely written between the passes, so it counts those
	// as differing too.
	suspectsMax = 1 << 20
	// attemptsMax is the maximum number of attempts of a verifyPass.
	attemptsMax = 5
)

// Verdict returns the results so far of a session with Config.Verifies set.
func (s *Session) Verdict() VerifyResult { return s.verdict }

// verifyPass is one read-only comparison of a cell (a subset of the keys) during a verification.
type verifyPass struct {
	comparison
	// first is the earlier pass over the same keys, or nil if there was none.
	first    *verifyPass
	attempts int
	suspects map[uint64]bool
	hasMore  bool // more keys differed than v.suspects can hold
	found    VerifyResult
}

func (s *Session) verify() {
	s.verdict.CellsLeft = len(s.cells)
	for _, c := range s.cells {
		c.startVerifyPass(nil, 1)
	}
}

func (c *cell) startVerifyPass(first *verifyPass, attempts int) {
	v := &verifyPass{first: first, attempts: attempts, suspects: make(map[uint64]bool)}
	isWanted := func() bool { return c.s.verdict.Err == nil }
	v.comparison = comparison{cell: c, valuesOnly: true, isWanted: isWanted, differs: v.judgePage, ended: v.conclude}
	c.s.toCompare = append(c.s.toCompare, &v.comparison)
}

// judgePage compares this site's page of keys with the other site's, over the range that both pages
// cover.
func (v *verifyPass) judgePage(ours, theirs replica.ListCellAnswer) {
	end := ours.Next
	if theirs.Next != (replica.Key{}) && theirs.Next.IsBetween(v.from, end) {
		end = theirs.Next
	}
	pairs := make(map[replica.Key]Difference)
	for _, e := range ours.Entries {
		pairs[e.Key] = Difference{Key: e.Key, Here: e.Version}
	}
	for _, e := range theirs.Entries {
		pairs[e.Key] = Difference{Key: e.Key, Here: pairs[e.Key].Here, There: e.Version}
	}
	for _, k := range slices.SortedFunc(maps.Keys(pairs), replica.Key.Compare) {
		if k.IsBetween(v.from, end) {
			v.judge(pairs[k])
		}
	}
	v.continueAt(end)
}

func (v *verifyPass) judge(d Difference) {
	v.found.Keys++
	hash := hashOf(replica.Item{Key: d.Key}) + d.Here - d.There
	switch {
	case d.Here == d.There:
	case v.first == nil && len(v.suspects) < suspectsMax/len(v.s.cells):
		v.suspects[hash] = true
	case v.first == nil:
		v.hasMore = true
	case !v.first.suspects[hash] && !v.first.hasMore:
		v.found.Changing++
	default:
		v.found.Differing++
		if len(v.found.Examples) < examplesMax {
			v.found.Examples = append(v.found.Examples, d)
		}
	}
}

func (v *verifyPass) conclude(err *replica.Error) {
	s, all := v.s, &v.s.verdict
	switch {
	case err != nil && v.isWanted() && v.attempts < attemptsMax:
		s.after(retryMin<<v.attempts, func() { v.startVerifyPass(v.first, v.attempts+1) })
	case err == nil && len(v.suspects) > 0:
		s.after(s.config.SecondLook, func() { v.startVerifyPass(v, 1) })
	default:
		all.CellsLeft--
		all.Err = cmp.Or(all.Err, err)
		all.Keys += v.equalKeys + v.found.Keys
		all.Differing += v.found.Differing
		all.Changing += v.found.Changing
		all.Examples = append(all.Examples,
			v.found.Examples[:min(len(v.found.Examples), examplesMax-len(all.Examples))]...)
	}
}
