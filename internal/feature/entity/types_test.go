package entity

import (
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
)

func TestAServiceWaitsUntilItsTypesCanBeCreated(t *testing.T) {
	for _, step := range []string{"describe", "create"} {
		inWorld(t, func(w *world) {
			w.index("k", w.plant("k", 0))
			w.failAll(step)
			w.start(0)
			w.do("k", "look", kind(replica.KindUnavailable))
			w.pass(time.Minute)
			w.hasEvents(event.ServiceUnusable, "", 0)
			w.setFaults(nil)
			w.pass(5 * time.Second)
			w.hasNotes("k", "saved t")
			w.forgetOps()
			w.do("k", "look", "saved t")
			w.hasCounts("describe 0")
		})
	}
}

func TestATypeWhoseCreationWasNotAnsweredIsUsed(t *testing.T) {
	inWorld(t, func(w *world) {
		w.setFaults(func(o op) fault { return fault{end: map[string]end{"create": unanswered}[o.name]} })
		w.start(0)
		w.hasCounts("create 2")
		w.do("k", "note a", "a")
	})
}

func TestATypeOfAnotherKindIsRefused(t *testing.T) {
	for _, c := range []struct {
		service *Definition
		present *ringdv1.BucketType
		advice  string
	}{
		{new(world).strictService("s"), &ringdv1.BucketType{Name: StrictType}, "--strict"},
		{new(world).strictService("s"), &ringdv1.BucketType{Name: timersType, Data: ringdv1.DataKind_DATA_KIND_MAP}, "--data set"},
		{mergingService(), &ringdv1.BucketType{Name: MergingType, Data: ringdv1.DataKind_DATA_KIND_SET}, "--data map"},
	} {
		inWorld(t, func(w *world) {
			w.services, w.types[c.present.Name] = []*Definition{c.service}, c.present
			w.start(0)
			w.hasEvents(event.ServiceUnusable, c.advice, 1)
			w.do("k", "note a", kind(replica.KindInternal))
		})
	}
}

func TestATypeThatCanNeverBeCreatedIsReported(t *testing.T) {
	inWorld(t, func(w *world) {
		w.services[0].BucketType = "calls"
		w.start(0)
		w.hasEvents(event.ServiceUnusable, `"calls", which can't be created`, 1)
		w.do("k", "look", kind(replica.KindInternal))
	})
}

func TestMistakesInADefinitionAreNamed(t *testing.T) {
	for _, c := range []struct {
		want   string
		change func(*Definition)
	}{
		{"", func(*Definition) {}},
		{"", func(d *Definition) { d.Name, d.Limits.OnceWindow = strings.Repeat("a.B_-901", 8), time.Minute }},
		{"", func(d *Definition) { d.Methods = nil }},
		{"", func(d *Definition) { d.PartitionMethods = nil }},
		{"", func(d *Definition) { d.Kind, d.BucketType, d.OnTimer = InMemory, "", nil }},
		{"invalid service name", func(d *Definition) { d.Name = "" }},
		{"invalid service name", func(d *Definition) { d.Name = "a:b" }},
		{"invalid service name", func(d *Definition) { d.Name = strings.Repeat("a", 65) }},
		{"BucketType is", func(d *Definition) { d.BucketType = "a,b" }},
		{"only in memory", func(d *Definition) { d.Kind = InMemory }},
		{"no methods", func(d *Definition) { d.Methods, d.PartitionMethods = nil, nil }},
		{"timers need", func(d *Definition) { d.Kind = Merging }},
		{"negative", func(d *Definition) { d.Limits.Timeout = -1 }},
		{"negative", func(d *Definition) { d.Limits.IdleAfter = -1 }},
		{"negative", func(d *Definition) { d.Limits.QueueMax = -1 }},
		{"negative", func(d *Definition) { d.Limits.CallsMax = -1 }},
		{"negative", func(d *Definition) { d.Limits.EntitiesMax = -1 }},
		{"OnceWindow", func(d *Definition) { d.Limits.OnceWindow = time.Minute - 1 }},
		{"stopping", func(d *Definition) { d.Mistake = ErrNotRunning }},
	} {
		d := new(world).strictService("s")
		c.change(d)
		if err := d.Validate(); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("the error is %v, want %q", err, c.want)
		}
	}
}
