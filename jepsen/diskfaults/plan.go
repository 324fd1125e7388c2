package diskfaults

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// How the victim is stopped, and its role in raft until then.
const (
	cleanStop = "stop"
	kill      = "kill"
	// These two are kills during an ingestion, with the redo record in a log or in a table (see package ingestion).
	ingesting        = "ingesting"
	ingestingFlushed = "ingesting-flushed"
	leader           = "leader"
	follower         = "follower"
)

// isIngestion reports whether a way to stop leaves a redo record.
func isIngestion(stop string) bool { return stop == ingesting || stop == ingestingFlushed }

// spec describes a trial. One without a kind breaks nothing.
type spec struct {
	kind       string
	fault      fault
	stop, role string
	// snapshots takes the place of stop and role in a trial that restores all members.
	snapshots snapshotSpec
	// round tells trials apart that are otherwise the same. It counts from 1.
	round int
}

func (s spec) restoresAll() bool { return s.snapshots != snapshotSpec{} }

func (s spec) String() string {
	if s.restoresAll() {
		return fmt.Sprintf("%s:%v:%s:%d", s.kind, s.snapshots.span, s.snapshots.join, s.round)
	}
	return fmt.Sprintf("%s:%s:%s:%s:%d", cmp.Or(s.kind, "none"), cmp.Or(s.fault.String(), "none"), s.stop, s.role, s.round)
}

// randomOf returns a source of random numbers that its arguments decide.
func randomOf(seeds ...any) *rand.ChaCha8 {
	return rand.NewChaCha8(sha256.Sum256(fmt.Appendln(nil, seeds...)))
}

// specsOf returns a trial for each fault of each kind of file, in both roles. The files are those
// that the given stop leaves.
func specsOf(files listing, stop string) (specs []spec) {
	for kind := range files {
		if isIngestion(stop) && kind != "identity.json" && !strings.HasPrefix(kind, "store/") {
			continue
		}
		for _, f := range files[kind] {
			for _, fault := range f.faults() {
				for _, role := range []string{leader, follower} {
					if s := (spec{kind: kind, fault: fault, stop: stop, role: role, round: 1}); !slices.Contains(specs, s) {
						specs = append(specs, s)
					}
				}
			}
		}
	}
	return specs
}

// spread orders trials so that every prefix covers the files, faults, stops and roles evenly.
func spread(specs []spec, seed uint64) (ordered []spec) {
	left := slices.SortedFunc(slices.Values(specs), func(a, b spec) int { return cmp.Compare(a.String(), b.String()) })
	rand.New(randomOf(seed)).Shuffle(len(left), func(i, j int) { left[i], left[j] = left[j], left[i] })
	// The aspects are partial specs, with the most important first.
	aspects := func(s spec) [5]spec {
		return [...]spec{
			{kind: s.kind, fault: s.fault},
			{kind: s.kind, fault: s.fault, stop: s.stop},
			{kind: s.kind},
			{fault: fault{class: s.fault.class}},
			{stop: s.stop, role: s.role, snapshots: s.snapshots},
		}
	}
	taken := map[spec]int{}
	coverage := func(s spec) (counts []int) {
		for _, aspect := range aspects(s) {
			counts = append(counts, taken[aspect])
		}
		return counts
	}
	for len(left) > 0 {
		next := slices.MinFunc(left, func(a, b spec) int { return slices.Compare(coverage(a), coverage(b)) })
		for _, aspect := range aspects(next) {
			taken[aspect]++
		}
		ordered = append(ordered, next)
		left = slices.DeleteFunc(left, func(s spec) bool { return s == next })
	}
	return ordered
}

// roundsMax bounds the search for trials that match Config.Only.
const roundsMax = 100

// plan returns the trials of a run. It takes further rounds until it has c.Trials, or any if that is 0.
func (c Config) plan(specs []spec) (planned []spec) {
	specs = spread(specs, c.Seed)
	for round := 1; round <= roundsMax && len(planned) < max(c.Trials, 1); round++ {
		for _, s := range specs {
			s.round = round
			hasRoom := c.Trials == 0 || len(planned) < c.Trials
			if hasRoom && c.Only.MatchString(s.String()) {
				planned = append(planned, s)
			}
		}
	}
	return planned
}
