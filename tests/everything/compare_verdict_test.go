//go:build nightly

package everything

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/testing/released"
)

// reason explains why a count has to be higher than in a release.
type reason struct {
	// release is the last one without the cost. The reason does not apply to comparisons with later commits.
	release string
	// situation is a part of the names of the situations that have the cost.
	situation, subject string
	measure            *measure
	// extra is how much the cost adds to the count at most.
	extra float64
	why   string
}

// reasons has only costs that a promise of the manual makes necessary.
var reasons = []reason{
	{
		release: released.BlobFiles, situation: "beside a light user", subject: pipelineApp.name, measure: admissionWaits, extra: pipelineCommands,
		why: "while a member lacks CPU time, a heavy user queues beside a light one",
	},
}

// result is what one step has counted. Its subject is usually an application.
type result struct {
	situation, subject string
	before, after      *tally
}

// judge prints the counts of a step, and notes those that have grown without a reason.
func (c *comparison) judge(r result) {
	if r.before.counts[failures] > failures.noise {
		r.after.ignore(costs...) // work that fails costs less
		if r.after.counts[failures] > failures.noise {
			c.find(r, failures, "fails at both sides")
		}
	}
	var cells []string
	for _, m := range measures {
		before, after := r.before.counts[m], r.after.counts[m]
		if before+after == 0 || slices.Contains(r.after.ignored, m) {
			continue
		}
		cell := fmt.Sprintf("%s %.0f → %.0f", m.name, before, after)
		if m.hasGrown(before, after) {
			if why, ok := c.explain(r, m); ok {
				cell += " (" + why + ")"
			} else {
				c.find(r, m, cell)
				cell += " GROWN"
			}
		}
		cells = append(cells, cell)
	}
	fmt.Fprintf(c.t.Output(), "%-28s  %-19s  %s\n", r.situation, r.subject, strings.Join(cells, "; "))
}

// explain returns the reason for the growth of a count, if one covers all of it.
func (c *comparison) explain(r result, m *measure) (why string, ok bool) {
	i := slices.IndexFunc(reasons, func(x reason) bool {
		isMeant := x.measure == m && x.subject == r.subject && strings.Contains(r.situation, x.situation)
		return isMeant && includes(x.release, c.sides[0].commit) && !m.hasGrown(r.before.counts[m], r.after.counts[m]-x.extra)
	})
	if i < 0 {
		return "", false
	}
	return reasons[i].why, true
}

func (c *comparison) find(r result, m *measure, what string) {
	c.findings = append(c.findings, fmt.Sprintf("%s, %s: %s (%s)", r.subject, r.situation, what, r.after.examples[m]))
}

func (c *comparison) report() {
	for _, finding := range c.findings {
		c.t.Error(finding)
	}
}
