package run

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/jepsen/internal/history"
	"github.com/ringd/ringd/jepsen/internal/workload"
)

// Outcome is how a run ended.
type Outcome string

// The outcomes of a run.
const (
	Pass Outcome = "pass"
	// Fail: a promise of ringd was broken.
	Fail Outcome = "fail"
	// Inconclusive: nothing was wrong, but too little was seen.
	Inconclusive Outcome = "inconclusive"
	// Broken: the harness could not make the run.
	Broken Outcome = "broken"
	// Interrupted: a person ended the run early.
	Interrupted Outcome = "interrupted"
)

// unknownPercentMax is the largest share of writes without a known outcome in a run that passes. With
// more, the checkers can say little.
const unknownPercentMax = 20

// Verdict is the result of a run.
type Verdict struct {
	Outcome Outcome `json:"outcome"`
	// Why is the reason in one line. It is empty for a pass.
	Why      string `json:"why,omitempty"`
	Property string `json:"property"`

	Ops     int `json:"ops"`
	OK      int `json:"ok"`
	Failed  int `json:"failed"`
	Unknown int `json:"unknown"`
	// Writes is the number of writes, and UnknownPercent the share of them whose outcome is unknown.
	// Reads always have a known outcome, and so has an attempt whose retry must learn it.
	Writes         int     `json:"writes"`
	UnknownPercent float64 `json:"unknown_percent"`

	// Repeated and Merged count requests with exactly-once delivery that reached ringd more than once.
	// Repeated were recognised by a member that had carried out the request, Merged when the work of
	// two members was merged. What a member counted just before it was killed is missing.
	Repeated int `json:"repeated,omitempty"`
	Merged   int `json:"merged,omitempty"`
	// SharedReads and SharedCommits count the transactions that members answered in batches, in the same way.
	SharedReads   int `json:"shared_reads,omitempty"`
	SharedCommits int `json:"shared_commits,omitempty"`
	// Joint counts the transactions that joint writes have carried out, in the same way.
	Joint int `json:"joint,omitempty"`

	// Summary has the figures that the workload reports, in words.
	Summary []string `json:"summary,omitempty"`

	Faults  int           `json:"faults"`
	Skipped int           `json:"skipped,omitempty"` // faults that could not begin
	Took    time.Duration `json:"took"`              // the whole run
	// Anomalies are the broken promises that the workload's checker found, and those that were seen of
	// the cluster as a whole.
	Anomalies []history.Anomaly `json:"anomalies,omitempty"`
}

// judge decides the outcome of a run. broken is set if the run was to have faults.
func judge(h history.History, anomalies []history.Anomaly, broken bool) Verdict {
	v := Verdict{Anomalies: anomalies, Faults: len(h.Faults), Outcome: Pass}
	read := 0
	wrote := 0
	unresolved := 0
	for _, op := range h.Ops {
		v.Ops++
		if op.Write {
			v.Writes++
		}
		switch {
		case op.Outcome == history.Unknown:
			v.Unknown++
			if !op.IsRetried {
				unresolved++
			}
		case op.Outcome == history.Failed:
			v.Failed++
		case op.Write:
			v.OK++
			wrote++
		default:
			v.OK++
			read++
		}
	}
	if v.Writes > 0 {
		v.UnknownPercent = 100 * float64(unresolved) / float64(v.Writes)
	}
	breaches := slices.DeleteFunc(slices.Clone(anomalies), func(a history.Anomaly) bool { return a.Undecided })
	switch {
	case len(breaches) > 0:
		v.Outcome = Fail
		v.Why = fmt.Sprintf("%d anomalies, such as: %s", len(breaches), oneLine(breaches[0].Text))
	case len(anomalies) > 0:
		v.Outcome = Inconclusive
		v.Why = oneLine(anomalies[0].Text)
	case wrote == 0 || read == 0:
		v.Outcome = Inconclusive
		v.Why = fmt.Sprintf("%d writes and %d reads were answered", wrote, read)
	case v.UnknownPercent > unknownPercentMax:
		v.Outcome = Inconclusive
		v.Why = fmt.Sprintf("%.1f%% of the writes have no known outcome, of which %d%% are allowed",
			v.UnknownPercent, unknownPercentMax)
	case broken && v.Faults == 0:
		v.Outcome = Inconclusive
		v.Why = "nothing was broken"
	}
	return v
}

const oneLineMax = 200

func oneLine(s string) string {
	s = strings.Join(strings.Fields(s), " ")
	if len(s) > oneLineMax {
		s = s[:oneLineMax] + "..."
	}
	return s
}

// reportedAnomaliesMax is how many anomalies the text lists. verdict.json has all.
const reportedAnomaliesMax = 20

// Text returns the verdict for a person to read.
func (r Result) Text() string {
	v := r.Verdict
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s under %s, seed %d, %v\n",
		strings.ToUpper(string(v.Outcome)), r.Config.Workload, r.Config.Nemesis, r.Config.Seed, r.Config.Time)
	if v.Why != "" {
		fmt.Fprintf(&b, "  %s\n", v.Why)
	}
	fmt.Fprintf(&b, "  property: %s\n", v.Property)
	fmt.Fprintf(&b, "  %d operations: %d ok, %d failed, %d unknown (%.1f%% of %d writes stay so)\n",
		v.Ops, v.OK, v.Failed, v.Unknown, v.UnknownPercent, v.Writes)
	fmt.Fprintf(&b, "  %d faults; %d could not begin\n", v.Faults, v.Skipped)
	if v.Repeated+v.Merged > 0 {
		fmt.Fprintf(&b,
			"  attempts recognised as repeats: at least %d at once, and %d by merging what two members had done\n",
			v.Repeated, v.Merged)
	}
	if v.SharedReads+v.SharedCommits > 0 {
		fmt.Fprintf(&b, "  transactions in batches: at least %d shared a read, and %d a commit\n", v.SharedReads, v.SharedCommits)
	}
	if answered := workload.AnsweredTransactions(r.History); answered > 0 {
		fmt.Fprintf(&b, "  joint writes: at least %d of %d answered transactions (%d%%); snapshots of quiet keys need none\n",
			v.Joint, answered, 100*v.Joint/answered)
	}
	for _, line := range v.Summary {
		fmt.Fprintf(&b, "  %s\n", line)
	}
	for i, a := range v.Anomalies {
		if i == reportedAnomaliesMax {
			fmt.Fprintf(&b, "  and %d more, in %s\n", len(v.Anomalies)-i, verdictFile)
			break
		}
		fmt.Fprintf(&b, "  %s", a.Property)
		if a.Key != "" {
			fmt.Fprintf(&b, " of %s", a.Key)
		}
		if len(a.Ops) > 0 {
			fmt.Fprintf(&b, " (operations %v)", a.Ops)
		}
		fmt.Fprintf(&b, ": %s\n", oneLine(a.Text))
	}
	return b.String()
}
