package onewriter

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// queryTerms is the condition of a query: the values of the parameters equal, from, after, to and
// before, by their names.
type queryTerms map[string][]int

// generateQuery generates a condition from the terms that the bucket may have, so that its bounds fall on values.
func generateQuery(q *request) {
	generateRange(q)
	known, now := []int{0}, q.now()
	for _, k := range q.keys {
		for _, view := range k.Views(model.Span{Began: now, Ended: now}) {
			for value := range view {
				known = append(known, termOf(value))
			}
		}
	}
	slices.Sort(known)
	a, b := pick(q.rng, known...), pick(q.rng, known...)
	q.terms = pick(q.rng,
		queryTerms{}, queryTerms{"equal": {a, b, pick(q.rng, known...)}}, queryTerms{"after": {a}},
		queryTerms{pick(q.rng, "from", "after"): {min(a, b)}, pick(q.rng, "to", "before"): {max(a, b)}})
	if len(q.terms) > 0 {
		q.text += fmt.Sprint(" for ", q.terms.pairs())
	}
}

// generateCompoundQuery is like generateQuery for compoundIndex. Some of its queries must find nothing.
func generateCompoundQuery(q *request) {
	generateQuery(q)
	q.group = pick(q.rng, everyGroup, everyGroup, everyGroup+".0", noGroup)
	q.text += " where g is " + q.group
}

// matches reports whether the query asks for a value.
func (q *request) matches(value string) bool {
	return q.group != noGroup && q.terms.match(termOf(value))
}

// termOf is the inverse of valueOf.
func termOf(value string) (n int) {
	_, _ = fmt.Sscanf(value, valueOf("%d"), &n)
	return n
}

// matching keeps only the values that match the query.
func matching(q *request, v model.View) model.View {
	v = maps.Clone(v)
	maps.DeleteFunc(v, func(value, _ string) bool { return !q.matches(value) })
	return v
}

func (t queryTerms) match(n int) bool {
	for name, given := range t {
		holds := map[string]bool{
			"equal":  slices.Contains(given, n),
			"from":   n >= given[0],
			"after":  n > given[0],
			"to":     n <= given[0],
			"before": n < given[0],
		}
		if !holds[name] {
			return false
		}
	}
	return true
}

// showMatch adds a match to the query's result.
func (q *request) showMatch(key string, term any) error {
	value := valueOf(term)
	if _, isShown := q.views[key][value]; isShown || !q.matches(value) {
		return fmt.Errorf("%w: %s with the term %v comes twice, or was not asked for", errInvalid, key, term)
	}
	q.showValue(key, value)
	return nil
}

func (t queryTerms) texts(name string) (texts []string) {
	for _, n := range t[name] {
		texts = append(texts, strconv.Itoa(n))
	}
	return texts
}

// bound returns the first of the named bounds that t has, or "".
func (t queryTerms) bound(names ...string) string {
	for _, name := range names {
		if t[name] != nil {
			return t.texts(name)[0]
		}
	}
	return ""
}

// pairs returns each name with one of its values after it.
func (t queryTerms) pairs() (pairs []string) {
	for _, name := range slices.Sorted(maps.Keys(t)) {
		for _, text := range t.texts(name) {
			pairs = append(pairs, name, text)
		}
	}
	return pairs
}

func (t queryTerms) flags() (flags []string) {
	for pair := range slices.Chunk(t.pairs(), 2) {
		flags = append(flags, "--"+pair[0], pair[1])
	}
	return flags
}

func (t queryTerms) message() *ringdv1.Terms {
	m := &ringdv1.Terms{
		From:   []byte(t.bound("from")),
		After:  []byte(t.bound("after")),
		To:     []byte(t.bound("to")),
		Before: []byte(t.bound("before")),
	}
	for _, text := range t.texts("equal") {
		m.Equal = append(m.Equal, []byte(text))
	}
	return m
}

func (t queryTerms) forClient() client.Terms {
	if t["equal"] != nil {
		return client.OneOf(t.texts("equal")...)
	}
	var between client.Terms
	switch from, to := t.bound("from", "after"), t.bound("to", "before"); {
	case to != "":
		between = client.Between(from, to)
	case from != "":
		between = client.AtLeast(from)
	}
	if t["after"] != nil {
		between = between.WithoutFrom()
	}
	if t["before"] != nil {
		between = between.WithoutTo()
	}
	return between
}
