package mirror

import (
	"context"
	"slices"
	"sync"

	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/replica"
)

const (
	examplesMax = 100
	// suspectsMax bounds the differences that a verification remembers from its first pass. The
	// second pass uses them to tell lasting differences from keys that are merely being written. If
	// a section (a subset of the keys) exceeds its share of this limit, all its differences count
	// as lasting.
	suspectsMax = 1 << 20
)

// Verify compares the sites, and copies nothing. It runs at either site, with [Serve] at the other.
// It calls report after each section (subset of the keys), and the last report is the result.
func Verify(ctx context.Context, job Job, report func(pass.VerifyResult)) error {
	return withCopier(ctx, job, func(ctx context.Context, c *copier) error {
		v := &verification{copier: c, report: report}
		for _, s := range c.sections() {
			v.all = append(v.all, &sectionCheck{section: s, suspects: make(map[uint64]bool)})
		}
		if err := each(ctx, c.runtime(), sectionsAtOnce, v.all, v.firstPass); err != nil {
			return err
		}
		again := slices.DeleteFunc(slices.Clone(v.all), func(s *sectionCheck) bool { return len(s.suspects) == 0 })
		if len(again) == 0 {
			return nil
		}
		if err := c.sleep(ctx, pass.DefaultConfig().SecondLook); err != nil {
			return err
		}
		return each(ctx, c.runtime(), sectionsAtOnce, again, v.secondPass)
	})
}

type verification struct {
	*copier
	all    []*sectionCheck
	report func(pass.VerifyResult)
	mu     struct {
		sync.Mutex
		verdict   pass.VerifyResult
		concluded int
	}
}

// sectionCheck is the state of verifying one section (subset of the keys). It holds hashes of the
// differences found in the first pass.
type sectionCheck struct {
	section  sectionID
	suspects map[uint64]bool
	hasMore  bool
}

func hashOf(d pass.Difference) uint64 {
	return digestOf([]stampedKey{{key: d.Key, stamp: d.Here}, {key: d.Key, stamp: d.There}})
}

func (v *verification) firstPass(ctx context.Context, _ int, s *sectionCheck) error {
	keys := 0
	err := v.compare(ctx, s.section, replica.Key{}, func(found comparedPage) error {
		keys += found.keys
		for _, d := range found.differences {
			s.hasMore = len(s.suspects) >= suspectsMax/len(v.all)
			if !s.hasMore {
				s.suspects[hashOf(d)] = true
			}
		}
		return nil
	})
	if err == nil && len(s.suspects) == 0 {
		v.conclude(pass.VerifyResult{Keys: keys})
	}
	return err
}

func (v *verification) secondPass(ctx context.Context, _ int, s *sectionCheck) error {
	var verdict pass.VerifyResult
	err := v.compare(ctx, s.section, replica.Key{}, func(found comparedPage) error {
		verdict.Keys += found.keys
		for _, d := range found.differences {
			if !s.hasMore && !s.suspects[hashOf(d)] {
				verdict.Changing++
				continue
			}
			verdict.Differing++
			if len(verdict.Examples) < examplesMax {
				verdict.Examples = append(verdict.Examples, d)
			}
		}
		return nil
	})
	if err == nil {
		v.conclude(verdict)
	}
	return err
}

// conclude adds the result of one section to the running total, and reports the total.
func (v *verification) conclude(more pass.VerifyResult) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.mu.concluded++
	sum := &v.mu.verdict
	sum.CellsLeft = v.inCells(len(v.all)-v.mu.concluded, len(v.all))
	sum.Keys += more.Keys
	sum.Differing += more.Differing
	sum.Changing += more.Changing
	sum.Examples = append(sum.Examples, more.Examples[:min(len(more.Examples), examplesMax-len(sum.Examples))]...)
	v.report(*sum)
}
