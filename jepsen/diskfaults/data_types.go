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
	counterType     = "counters"
	setType         = "sets"
	growSetType     = "gsets"
	mapType         = "maps"
	registerType    = "registers"
	flagType        = "flags"
	hyperLogLogType = "hlls"
)

// objectTypes has a bucket type for each data type.
var objectTypes = []*ringdv1.BucketType{
	{Name: counterType, Data: ringdv1.DataKind_DATA_KIND_COUNTER},
	{Name: setType, Data: ringdv1.DataKind_DATA_KIND_SET},
	{Name: growSetType, Data: ringdv1.DataKind_DATA_KIND_GROW_SET},
	{Name: mapType, Data: ringdv1.DataKind_DATA_KIND_MAP},
	{Name: registerType, Data: ringdv1.DataKind_DATA_KIND_REGISTER},
	{Name: flagType, Data: ringdv1.DataKind_DATA_KIND_FLAG},
	{Name: hyperLogLogType, Data: ringdv1.DataKind_DATA_KIND_HYPER_LOG_LOG},
}

// enabled is the object.Value of an enabled flag. That of a disabled flag is empty.
const enabled = "enabled"

// changesEach is how often changeObjects changes an object. It is odd, so that a flag ends with another value.
const changesEach = 3

// objectsEach is the number of objects of each data type.
const objectsEach = 2

// object is a value of a data type. It has one writer.
type object struct {
	Type, Name string
	// Count is the number of acknowledged increments, or of the elements of a HyperLogLog. CountUnknown
	// is that of those with an unknown outcome.
	Count, CountUnknown int64
	// Elements were added and not removed. The addition of ElementsUnknown had an unknown outcome.
	Elements, ElementsUnknown []string
	// Value is the last acknowledged value of a register or a flag. Writing ValuesUnknown had an unknown outcome.
	Value         string
	ValuesUnknown []string
}

func newObjects() (all []*object) {
	for _, objectType := range objectTypes {
		for i := range objectsEach {
			all = append(all, &object{Type: objectType.Name, Name: fmt.Sprint("object", i)})
		}
	}
	return all
}

func (o *object) String() string { return o.Type + "/" + o.Name }

func (o *object) key() *ringdv1.Key {
	return &ringdv1.Key{BucketType: o.Type, Bucket: []byte(bucket), Key: []byte(o.Name)}
}

// update sends a change of the object. In a map, it changes the field of the given kind.
func (o *object) update(ctx context.Context, m *cluster.Member, kind ringdv1.DataKind, change *ringdv1.Change) error {
	if o.Type == mapType {
		change.Fields = []*ringdv1.Field{{Kind: kind, Name: []byte("field")}}
	}
	_, err := ringdv1.NewDataTypesClient(m.Conn()).Update(ctx, &ringdv1.UpdateRequest{Key: o.key(), Changes: []*ringdv1.Change{change}})
	return err
}

func (o *object) increment(ctx context.Context, m *cluster.Member) error {
	err := o.update(ctx, m, ringdv1.DataKind_DATA_KIND_COUNTER, &ringdv1.Change{Change: &ringdv1.Change_Increment{Increment: 1}})
	return o.count(err)
}

// observe adds a new element to a HyperLogLog. All runs use the same elements, for which the estimate is exact.
func (o *object) observe(ctx context.Context, m *cluster.Member) error {
	element := fmt.Append(nil, "element", o.Count+o.CountUnknown)
	change := &ringdv1.Change{Change: &ringdv1.Change_Observe{Observe: element}}
	return o.count(o.update(ctx, m, ringdv1.DataKind_DATA_KIND_HYPER_LOG_LOG, change))
}

// count records the outcome of a change that adds one to the object's count, and returns err.
func (o *object) count(err error) error {
	if err == nil {
		o.Count++
	} else if mayBeApplied(err) {
		o.CountUnknown++
	}
	return err
}

func (o *object) assign(ctx context.Context, m *cluster.Member, value string) error {
	change := &ringdv1.Change{Change: &ringdv1.Change_Assign{Assign: []byte(value)}}
	return o.setValue(value, o.update(ctx, m, ringdv1.DataKind_DATA_KIND_REGISTER, change))
}

// toggle gives a flag the opposite of its last acknowledged value.
func (o *object) toggle(ctx context.Context, m *cluster.Member) error {
	value := enabled
	if o.Value == enabled {
		value = ""
	}
	change := &ringdv1.Change{Change: &ringdv1.Change_Enable{Enable: value == enabled}}
	return o.setValue(value, o.update(ctx, m, ringdv1.DataKind_DATA_KIND_FLAG, change))
}

// setValue records the outcome of writing a value, and returns err.
func (o *object) setValue(value string, err error) error {
	if err == nil {
		o.Value = value
	} else if mayBeApplied(err) {
		o.ValuesUnknown = append(o.ValuesUnknown, value)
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

// change changes the object so that a read shows it. It removes no element.
func (l *ledger) change(ctx context.Context, m *cluster.Member, o *object) error {
	switch o.Type {
	case counterType:
		return o.increment(ctx, m)
	case hyperLogLogType:
		return o.observe(ctx, m)
	case registerType:
		return o.assign(ctx, m, fmt.Sprint("value", l.next()))
	case flagType:
		return o.toggle(ctx, m)
	case mapType:
		if err := o.increment(ctx, m); err != nil {
			return err
		}
	}
	return o.add(ctx, m, fmt.Sprint("element", l.next()))
}

// changeObjects changes one object of each data type through a member. It removes an element too.
func (w *world) changeObjects(m *cluster.Member) {
	what := "changing data types through " + m.Name
	for some := range slices.Chunk(w.ledger.Objects, objectsEach) {
		o := pick(w.rng, some)
		for range changesEach {
			w.await(what, answeredWithin, func(ctx context.Context) error { return w.ledger.change(ctx, m, o) })
		}
		if len(o.Elements) > 0 && o.Type != growSetType {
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
	var value string
	for _, e := range entries {
		count += e.GetCounter() + int64(e.GetCardinality())
		value += string(e.GetRegister())
		if e.GetFlag() {
			value += enabled
		}
		if element := e.GetElement(); element != nil {
			shown = append(shown, string(element))
		}
	}
	if count < o.Count || count > o.Count+o.CountUnknown {
		return fmt.Errorf("%w: %v counts %d instead of %d to %d", errWrongAnswer, o, count, o.Count, o.Count+o.CountUnknown)
	}
	if value != o.Value && !slices.Contains(o.ValuesUnknown, value) {
		return fmt.Errorf("%w: %v has the value %q instead of %q", errWrongAnswer, o, value, o.Value)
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
