package diskfaults

import (
	"context"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// The bucket types of the objects. A map has a counter and a set as its fields.
const (
	counterType = "counters"
	setType     = "sets"
	mapType     = "maps"
)

// objectsEach is the number of objects of each data type.
const objectsEach = 2

// object is a counter, a set or a map. It has one writer.
type object struct {
	Type, Name string
	// Count is the number of acknowledged increments, and CountUnknown that of those with an unknown outcome.
	Count, CountUnknown int64
	// Elements were added and not removed. The addition of ElementsUnknown had an unknown outcome.
	Elements, ElementsUnknown []string
}

func newObjects() (all []*object) {
	for _, objectType := range []string{counterType, setType, mapType} {
		for i := range objectsEach {
			all = append(all, &object{Type: objectType, Name: fmt.Sprint("object", i)})
		}
	}
	return all
}

func (o *object) String() string { return o.Type + "/" + o.Name }

func (o *object) key() *ringdv1.Key {
	return &ringdv1.Key{BucketType: o.Type, Bucket: []byte(bucket), Key: []byte(o.Name)}
}

// update sends a change of the object's counter or set, as the kind says.
func (o *object) update(ctx context.Context, m *cluster.Member, kind ringdv1.DataKind, change *ringdv1.Change) error {
	if o.Type == mapType {
		change.Fields = []*ringdv1.Field{{Kind: kind, Name: []byte("field")}}
	}
	_, err := ringdv1.NewDataTypesClient(m.Conn()).Update(ctx, &ringdv1.UpdateRequest{Key: o.key(), Changes: []*ringdv1.Change{change}})
	return err
}

func (o *object) increment(ctx context.Context, m *cluster.Member) error {
	err := o.update(ctx, m, ringdv1.DataKind_DATA_KIND_COUNTER, &ringdv1.Change{Change: &ringdv1.Change_Increment{Increment: 1}})
	if err == nil {
		o.Count++
	} else if mayBeApplied(err) {
		o.CountUnknown++
	}
	return err
}

// add adds an element that the object has never had.
func (o *object) add(ctx context.Context, m *cluster.Member, element string) error {
	err := o.update(ctx, m, ringdv1.DataKind_DATA_KIND_SET, &ringdv1.Change{Change: &ringdv1.Change_Add{Add: []byte(element)}})
	if err == nil {
		o.Elements = append(o.Elements, element)
	} else if mayBeApplied(err) {
		o.ElementsUnknown = append(o.ElementsUnknown, element)
	}
	return err
}

// remove removes an element. The caller repeats it until it succeeds.
func (o *object) remove(ctx context.Context, m *cluster.Member, element string) error {
	err := o.update(ctx, m, ringdv1.DataKind_DATA_KIND_SET, &ringdv1.Change{Change: &ringdv1.Change_Remove{Remove: []byte(element)}})
	if err == nil {
		o.Elements = slices.DeleteFunc(o.Elements, func(e string) bool { return e == element })
	}
	return err
}

// grow increments the object's counter and adds a new element to its set, as far as it has them.
func (l *ledger) grow(ctx context.Context, m *cluster.Member, o *object) error {
	if o.Type != setType {
		if err := o.increment(ctx, m); err != nil {
			return err
		}
	}
	if o.Type == counterType {
		return nil
	}
	return o.add(ctx, m, fmt.Sprint("element", l.next()))
}

// changeObjects changes one object of each data type through a member. It removes an element too.
func (w *world) changeObjects(m *cluster.Member) {
	what := "changing data types through " + m.Name
	for some := range slices.Chunk(w.ledger.Objects, objectsEach) {
		o := pick(w.rng, some)
		for range 2 {
			w.await(what, answeredWithin, func(ctx context.Context) error { return w.ledger.grow(ctx, m, o) })
		}
		if len(o.Elements) > 0 {
			element := pick(w.rng, o.Elements)
			w.await(what, answeredWithin, func(ctx context.Context) error { return o.remove(ctx, m, element) })
		}
	}
}

// fetch reads the object, and judges it.
func (o *object) fetch(ctx context.Context, m *cluster.Member) error {
	request := &ringdv1.FetchRequest{Key: o.key(), Limit: pageItems}
	var entries []*ringdv1.Entry
	for {
		page, err := ringdv1.NewDataTypesClient(m.Conn()).Fetch(ctx, request)
		if err != nil {
			return err
		}
		entries = append(entries, page.Entries...)
		if len(page.Cursor) == 0 {
			return o.judge(entries)
		}
		request.Cursor = page.Cursor
	}
}

// judge returns an error unless the entries show each acknowledged change once.
func (o *object) judge(entries []*ringdv1.Entry) error {
	var count int64
	var shown []string
	for _, e := range entries {
		count += e.GetCounter()
		if element := e.GetElement(); element != nil {
			shown = append(shown, string(element))
		}
	}
	if count < o.Count || count > o.Count+o.CountUnknown {
		return fmt.Errorf("%w: %v counts %d instead of %d to %d", errWrongAnswer, o, count, o.Count, o.Count+o.CountUnknown)
	}
	for _, element := range o.Elements {
		if !slices.Contains(shown, element) {
			return fmt.Errorf("%w: %v has lost %s", errWrongAnswer, o, element)
		}
	}
	for _, element := range shown {
		if !slices.Contains(o.Elements, element) && !slices.Contains(o.ElementsUnknown, element) {
			return fmt.Errorf("%w: %v has %s, which was removed or refused", errWrongAnswer, o, element)
		}
	}
	return nil
}
