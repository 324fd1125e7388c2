package plants

import (
	"fmt"
	"slices"
	"strings"
)

// Plant is one bug.
type Plant struct {
	// Name says what the planted ringd does, in words joined by hyphens.
	Name string
	// Mistake is what was done wrong, and what clients see of it.
	Mistake string
	// Source is where the mistake was made, or is described, in the real world; empty
	// if nothing is known for sure.
	Source string
	Edits  []Edit
	// Simulated, if not nil, is how internal/testing/sim finds it.
	Simulated *Simulated
	// Tested, if not nil, names a test that finds the bug. It is set if a running cluster would repair the damage
	// unnoticed, or would take minutes to show it.
	Tested *Tested
}

// Tested is a test that fails with the bug.
type Tested struct {
	Package string // from the module's root: "./vnode"
	Test    string
}

// Edit replaces Old, which occurs exactly once in File, by New.
type Edit struct {
	File     string // from the module's root, with slashes
	Old, New string
}

// Simulated describes how the simulation reports the bug.
type Simulated struct {
	// Soon is true if the simulation finds the bug within seconds. Every test run tries such plants.
	Soon bool
	// Seed is where the search begins, so that it usually takes one run. If a change of the simulation has outdated
	// it, the search only takes longer.
	Seed uint64
	// Strict, Feeds, Ranges, Indexes, Raise, Sites, Transactions, Batches, Joints and StaleOwner say that the search uses runs with
	// only strict keys, or with these features. Otherwise it uses runs with none of these.
	Strict, Feeds, Ranges, Indexes, Raise, Sites, Transactions, Batches, Joints, StaleOwner bool
	// Violations are substrings of violation texts. The bug counts as found if any of them is reported.
	Violations []string
}

// stale matches the violation for a majority read that misses an acknowledged majority write. Most bugs show up this
// way first.
const stale = "a majority read is stale"

// counted matches the violations of counters. Any bug that loses or repeats writes may show up there first.
const counted = "increments acknowledged before"

// All returns the plants, by name.
func All() []Plant {
	all := slices.Concat(causality, durability, quorums, repairs, moves, once, receipts, dataTypes, readers, callers, inputs, strict, transactions, joint, feeds, versions, trees, newKeys, journal, ranges, indexes, drops, topics, messages, raises, sites, redis)
	slices.SortFunc(all, func(a, b Plant) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Named returns the plant of that name.
func Named(name string) (Plant, error) {
	all := All()
	names := make([]string, len(all))
	for i, p := range all {
		if p.Name == name {
			return p, nil
		}
		names[i] = p.Name
	}
	return Plant{}, fmt.Errorf("there is no plant %q: use one of %s", name, strings.Join(names, ", "))
}

// Files are the files that the plant edits.
func (p Plant) Files() []string {
	var files []string
	for _, e := range p.Edits {
		if !slices.Contains(files, e.File) {
			files = append(files, e.File)
		}
	}
	return files
}

// Apply makes the plant's edits for file in source, and returns the result. It fails if an edit no longer matches.
func (p Plant) Apply(file, source string) (string, error) {
	for _, e := range p.Edits {
		if e.File != file {
			continue
		}
		if n := strings.Count(source, e.Old); n != 1 {
			return "", fmt.Errorf("plant %s: %s has %d times, instead of once, what is to be replaced; change the plant with the source:\n%s", p.Name, file, n, e.Old)
		}
		source = strings.Replace(source, e.Old, e.New, 1)
	}
	return source, nil
}
