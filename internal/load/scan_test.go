package load

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
)

// ordered is memory with scans. Spoil may change the items from the start on, before they are cut to the limit.
type ordered struct {
	*memory
	spoil func([]Item) []Item
}

func (o ordered) Scan(_ context.Context, start string, limit int) (items []Item, _ error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(o.values)) {
		if key >= start {
			items = append(items, Item{Key: key, Value: o.values[key]})
		}
	}
	if len(items) > 1 && o.spoil != nil {
		items = o.spoil(items)
	}
	return items[:min(limit, len(items))], nil
}

func TestScansAreChecked(t *testing.T) {
	mix, choice, err := YCSB("e")
	if err != nil {
		t.Fatal(err)
	}
	run := Run{Mix: mix, Choice: choice, Workers: 4, Count: 400}
	for name, c := range map[string]struct {
		spoil               func([]Item) []Item
		hasMissing, isWrong bool
	}{
		"right":         {},
		"a gap":         {spoil: func(all []Item) []Item { return slices.Delete(all, 1, 2) }, hasMissing: true},
		"an early end":  {spoil: func(all []Item) []Item { return all[:1] }, hasMissing: true},
		"a key twice":   {spoil: func(all []Item) []Item { return slices.Insert(all, 0, all[0]) }, isWrong: true},
		"another value": {spoil: func(all []Item) []Item { return []Item{{all[0].Key, all[1].Value}} }, isWrong: true},
	} {
		report, err := loaded(t, ordered{newMemory(), c.spoil}, 150).Run(t.Context(), run)
		_, isWrong := errors.AsType[*WrongValue](err)
		hasMissing := slices.ContainsFunc(report.Kinds, func(k KindReport) bool { return k.Missing > 0 })
		if isWrong != c.isWrong || hasMissing != c.hasMissing {
			t.Errorf("%s: got %v, and %+v", name, err, report.Kinds)
		}
	}
	if loaded(t, newMemory(), 1).Validate(run) == nil {
		t.Error("a store without scans takes the workload")
	}
}
