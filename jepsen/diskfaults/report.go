package diskfaults

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Report has the results of a run's trials.
type Report []result

// HasFailures reports whether a trial has failed.
func (r Report) HasFailures() bool {
	return slices.ContainsFunc(r, func(r result) bool { return r.outcome == failed })
}

// String returns a Markdown table of the outcomes, by kind of file and fault.
func (r Report) String() string {
	if len(r) == 0 {
		return ""
	}
	cells := map[string]map[string]Report{}
	for _, result := range r {
		kind, class := result.spec.kind, result.spec.fault.class
		if cells[kind] == nil {
			cells[kind] = map[string]Report{}
		}
		cells[kind][class] = append(cells[kind][class], result)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\n| file | %s |\n|---|%s\n", strings.Join(faultClasses, " | "), strings.Repeat("---|", len(faultClasses)))
	for _, kind := range slices.Sorted(maps.Keys(cells)) {
		fmt.Fprintf(&b, "| `%s` |", kind)
		for _, class := range faultClasses {
			fmt.Fprintf(&b, " %s |", cells[kind][class].tally())
		}
		b.WriteString("\n")
	}
	fmt.Fprintf(&b, "\n%d trials: %s\n", len(r), r.tally())
	return b.String()
}

// tally says how often each outcome occurs.
func (r Report) tally() string {
	counts := map[outcome]int{}
	for _, result := range r {
		counts[result.outcome]++
	}
	var parts []string
	for _, o := range outcomes {
		if counts[o] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", counts[o], o))
		}
	}
	return strings.Join(parts, ", ")
}
