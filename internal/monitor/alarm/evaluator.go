package alarm

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/monitor/reading"
)

const (
	// Window is the time over which rules compute rates and averages.
	Window = 10 * time.Second
	// stepMax caps the time that one call of Step counts towards raising or clearing an alarm. A longer
	// gap means that the member was suspended, and observed nothing meanwhile.
	stepMax = 3 * time.Second
)

// Alarm is an alarm that is raised.
type Alarm struct {
	Rule *Rule
	// Member is the member that the alarm is about. It is empty if the alarm is about the whole cluster.
	Member string
	// Detail says what was measured when the condition last held.
	Detail string
	// Keys names some keys or buckets that the alarm is about, if any. Unlike Detail, it is neither for every user
	// nor for the webhook.
	Keys string
	// Since is when the alarm was raised.
	Since time.Time
	// Clearing is true if the alarm's condition no longer holds, but Rule.ClearAfter has not yet
	// passed.
	Clearing bool
	// Next says what to run next. It is the zero value while the alarm is clearing.
	Next Advice
}

// DetailWithKeys returns the detail for a reader who may see all keys.
func (a Alarm) DetailWithKeys() string {
	if a.Keys == "" {
		return a.Detail
	}
	return a.Detail + ": " + a.Keys
}

// ID identifies an alarm across the cluster. If several members raise alarms with the same ID, they
// count as one alarm.
type ID struct{ Name, Member string }

// ID returns the alarm's ID.
func (a Alarm) ID() ID { return ID{a.Rule.Name, a.Member} }

// Evaluator raises and clears the alarms of one member. It is not safe for concurrent use.
type Evaluator struct {
	rules       []*Rule
	delayFactor float64
	last        time.Time // the time of the previous Step
	// watched has the alarms that are raised, and those whose conditions have held lately.
	watched map[ID]*alarmState
}

type alarmState struct {
	Alarm
	raised bool
	// The field held is how long the rule's condition has been true, and is compared with RaiseAfter.
	// Once the alarm is raised, the field absent is how long the condition has been false, and is
	// compared with ClearAfter.
	held, absent time.Duration
}

// NewEvaluator returns an Evaluator with no alarms raised. It multiplies the delays of all rules by delayFactor.
func NewEvaluator(delayFactor float64) *Evaluator {
	return &Evaluator{rules: Rules(), delayFactor: delayFactor, watched: make(map[ID]*alarmState)}
}

// Step evaluates the rules, given the member's current measurements and those from about [Window]
// earlier. It returns the alarms that it has raised and cleared. Call it about once a second.
func (m *Evaluator) Step(now, before *reading.Reading) (raised, cleared []Alarm) {
	elapsed := time.Duration(0)
	if !m.last.IsZero() {
		elapsed = min(now.Time.Sub(m.last), stepMax)
	}
	m.last = now.Time
	holding := m.check(now, before)
	for id, w := range m.watched {
		if w.raised && w.Rule.isUndecidable != nil &&
			w.Rule.isUndecidable(ruleInput{Reading: now, before: before}, id.Member) {
			holding[id] = true
		}
		w.Clearing = !holding[id]
		switch {
		case w.raised && holding[id]:
			w.absent = 0
		case w.raised:
			w.absent += elapsed
			if w.absent >= scaled(w.Rule.ClearAfter, m.delayFactor) {
				cleared = append(cleared, w.Alarm)
				delete(m.watched, id)
			}
		case holding[id]:
			w.held += elapsed
			if w.held >= scaled(w.Rule.RaiseAfter, m.delayFactor) {
				w.raised, w.Since = true, now.Time
				raised = append(raised, w.Alarm)
			}
		default:
			w.held -= elapsed
			if w.held <= 0 || w.Rule.Unbroken {
				delete(m.watched, id)
			}
		}
	}
	m.advise(ruleInput{Reading: now, before: before})
	return sorted(raised), sorted(cleared)
}

// advise updates the advice of the alarms that are raised. It asks each rule at most once.
func (m *Evaluator) advise(f ruleInput) {
	byRule := make(map[*Rule]Advice)
	for _, w := range m.watched {
		w.Next = Advice{}
		if !w.raised || w.Clearing {
			continue
		}
		if _, ok := byRule[w.Rule]; !ok {
			byRule[w.Rule] = w.Rule.advise(f)
		}
		w.Next = byRule[w.Rule]
	}
}

// check applies all rules. It adds newly detected problems to m.watched, and returns the alarms whose conditions hold.
func (m *Evaluator) check(now, before *reading.Reading) map[ID]bool {
	holding := make(map[ID]bool)
	for _, rule := range m.rules {
		own := m.watched[ID{rule.Name, now.Name()}]
		for _, found := range rule.check(ruleInput{Reading: now, before: before, raised: own != nil && own.raised}) {
			id := ID{rule.Name, found.member}
			if m.watched[id] == nil {
				m.watched[id] = &alarmState{Alarm: Alarm{Rule: rule, Member: found.member}}
			}
			m.watched[id].Detail, holding[id] = found.detail, true
			m.watched[id].Keys = found.keys
		}
	}
	return holding
}

// Raised returns the alarms that are raised, in the order of their IDs.
func (m *Evaluator) Raised() []Alarm {
	var all []Alarm
	for w := range maps.Values(m.watched) {
		if w.raised {
			all = append(all, w.Alarm)
		}
	}
	return sorted(all)
}

func sorted(alarms []Alarm) []Alarm {
	slices.SortFunc(alarms, func(a, b Alarm) int {
		return cmp.Or(cmp.Compare(a.Rule.Name, b.Rule.Name), cmp.Compare(a.Member, b.Member))
	})
	return alarms
}
