package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringd/ringd/bench/internal/figures"
	"github.com/ringd/ringd/bench/internal/stores"
)

// base is the store that the others are compared with.
const base = "ringd"

// peersResults returns the results of rounds as Markdown.
func peersResults(all []*contender, rounds []round, idle waiting) string {
	var b strings.Builder
	b.WriteString(heading("Peers"))
	fmt.Fprintf(&b, "Rounds: %d. Each figure is their median, with the lowest and the highest in brackets.\n\n", len(rounds))
	var kinds []stores.Kind
	for _, one := range all {
		kinds = append(kinds, one.Kind)
		fmt.Fprintf(&b, "- %s: %s\n", one.Name, one.Setup)
	}
	compared, limits := split(kinds)
	if len(compared) > 1 {
		var used []string
		for _, name := range compared {
			share := figures.Of(idle[name])
			used = append(used, fmt.Sprintf("%s %.0f%% (at most %.0f%%)", name, 100*share.Median, 100*share.Max))
		}
		fmt.Fprintf(&b, "\nOf a core, each used while another had its turn: %s.\n", strings.Join(used, ", "))
	}
	if slices.Contains(compared, base) && len(compared) > 1 {
		fmt.Fprintf(&b, "\nOperations per second of %s, as a multiple of each other's in the same round:\n\n%s", base,
			ratios(compared, rounds, func(s sample) float64 { return s.perSecond }))
		fmt.Fprintf(&b, "\nThe same per second of the servers' processor time:\n\n%s", ratios(compared, rounds, sample.perCPU))
	}
	if len(compared) > 0 {
		fmt.Fprintf(&b, "\nOperations per second, µs of the servers' processor time for each, and latency (p99):\n\n%s", absolute(compared, rounds))
	}
	if len(limits) > 0 {
		fmt.Fprintf(&b, "\nLimits of this machine, in values per second, and µs of the server's processor time for each:\n\n%s", absolute(limits, rounds))
	}
	b.WriteString(failures(rounds))
	return b.String()
}

// split returns the names of the stores and those of the machine's limits.
func split(kinds []stores.Kind) (compared, limits []string) {
	for _, k := range kinds {
		if k.Limit {
			limits = append(limits, k.Name)
		} else {
			compared = append(compared, k.Name)
		}
	}
	return compared, limits
}

// turns returns, in order, the turns in which at least so many of the named took part.
func turns(rounds []round, names []string, least int) []turn {
	if len(rounds) == 0 {
		return nil
	}
	var all []turn
	for t, did := range rounds[0] {
		n := 0
		for _, name := range names {
			if _, ok := did[name]; ok {
				n++
			}
		}
		if n >= least {
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(a, b turn) int {
		order := func(t turn) []int {
			return []int{t.size, t.rate, t.workers, slices.Index(acts, t.act)}
		}
		return slices.Compare(order(a), order(b))
	})
	return all
}

// values returns a value of each round, for one store in one turn.
func values[R ~map[T]map[string]sample, T comparable](rounds []R, t T, name string, of func(sample) float64) []float64 {
	var all []float64
	for _, r := range rounds {
		if s, ok := r[t][name]; ok {
			all = append(all, of(s))
		}
	}
	return all
}

func ratios(names []string, rounds []round, of func(sample) float64) string {
	others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == base })
	t := figures.Table{Head: append([]string{"value", "workers", "operation"}, others...)}
	for _, at := range turns(rounds, names, 2) {
		row := []string{figures.Bytes(at.size), fmt.Sprint(at.workers), at.name()}
		ours := values(rounds, at, base, of)
		for _, name := range others {
			row = append(row, figures.Ratios(ours, values(rounds, at, name, of)).String())
		}
		t.Add(row...)
	}
	return t.String()
}

func absolute(names []string, rounds []round) string {
	t := figures.Table{Head: append([]string{"value", "workers", "operation"}, names...)}
	for _, at := range turns(rounds, names, 1) {
		row := []string{figures.Bytes(at.size), fmt.Sprint(at.workers), at.name()}
		for _, name := range names {
			row = append(row, medians(rounds, at, name))
		}
		t.Add(row...)
	}
	return t.String()
}

// medians returns a cell with the median rate, processor time and p99 of one store in one turn.
func medians[R ~map[T]map[string]sample, T comparable](rounds []R, t T, name string) string {
	median := func(of func(sample) float64) float64 { return figures.Of(values(rounds, t, name, of)).Median }
	rate := median(func(s sample) float64 { return s.perSecond })
	if rate == 0 {
		return "-"
	}
	cell := figures.Number(rate)
	if used := median(func(s sample) float64 { return s.micros }); used > 0 {
		cell += fmt.Sprintf(", %s µs", figures.Number(used))
	}
	return cell + fmt.Sprintf(", %s ms", figures.Number(median(func(s sample) float64 { return s.p99 })))
}

// failures returns which stores had failed operations, how many, and why. None should have any.
func failures[R ~map[T]map[string]sample, T comparable](rounds []R) string {
	counts, why := make(map[string]int64), make(map[string]string)
	for _, r := range rounds {
		for _, did := range r {
			for name, s := range did {
				if s.failed > 0 {
					counts[name] += s.failed
					why[name] = s.why
				}
			}
		}
	}
	if len(counts) == 0 {
		return ""
	}
	var all []string
	for name, n := range counts {
		all = append(all, fmt.Sprintf("%s %s (%s)", name, figures.Number(float64(n)), why[name]))
	}
	slices.Sort(all)
	return fmt.Sprintf("\nOperations that failed, and are in no figure: %s.\n", strings.Join(all, "; "))
}
