package http

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

const dataTypePath = "buckets/{bucket}/datatypes/{key}"

var dataTypeRoutes = []route{
	{
		id:        "fetchData",
		summary:   "Read an object of a data type",
		method:    http.MethodGet,
		path:      dataTypePath,
		typed:     true,
		params:    with(readParams, paramField, paramElement, paramCount, paramLimit, paramCursor),
		serve:     fetchData,
		responses: []responseSpec{{status: http.StatusOK, doc: "A page of the object.", content: page{}}},
	},
	{
		id:        "updateData",
		summary:   "Change an object of a data type",
		method:    http.MethodPost,
		path:      dataTypePath,
		typed:     true,
		writes:    true,
		params:    resendableParams,
		body:      bodySpec{update{}, jsonLimit},
		serve:     updateData,
		responses: []responseSpec{{status: http.StatusNoContent, doc: "The changes are stored."}, accepted},
	},
	{
		id:        "increment",
		summary:   "Add to a counter, and read it",
		method:    http.MethodPost,
		path:      "buckets/{bucket}/counters/{key}",
		typed:     true,
		writes:    true,
		params:    with(writeParams, paramBy, paramField, paramFirstAttempt),
		serve:     increment,
		responses: []responseSpec{{status: http.StatusOK, doc: "The count after the increment.", content: counter{}}},
	},
}

// fieldKinds names the kinds that a field of a map may have.
var fieldKinds = map[ringdv1.DataKind]string{
	ringdv1.DataKind_DATA_KIND_COUNTER:  "counter",
	ringdv1.DataKind_DATA_KIND_SET:      "set",
	ringdv1.DataKind_DATA_KIND_MAP:      "map",
	ringdv1.DataKind_DATA_KIND_REGISTER: "register",
	ringdv1.DataKind_DATA_KIND_FLAG:     "flag",
}

const kindForm = "counter, set, map, register or flag"

func kindNamed(name string) (ringdv1.DataKind, bool) {
	for kind, known := range fieldKinds {
		if name == known {
			return kind, true
		}
	}
	return 0, false
}

func parseField(v string) (*ringdv1.Field, error) {
	kindName, name, _ := strings.Cut(v, ":")
	kind, ok := kindNamed(kindName)
	if !ok {
		return nil, errUse("KIND:NAME, with the kind " + kindForm)
	}
	return &ringdv1.Field{Kind: kind, Name: []byte(name)}, nil
}

// mapField is one step of the path to a field of a map.
type mapField struct {
	Kind    string  `json:"kind" doc:"counter, set, map, register or flag."`
	Name    *string `json:"name,omitempty"`
	NameB64 []byte  `json:"name_b64,omitempty"`
}

type update struct {
	Changes []change `json:"changes"`
}

// change is one change of a data type. Exactly one of the fields from Increment to Clear is set.
type change struct {
	Fields     []mapField `json:"fields,omitempty" doc:"The path to the field of a map that is changed."`
	Increment  *int64     `json:"increment,omitempty" doc:"Is added to a counter."`
	Add        *string    `json:"add,omitempty" doc:"Is added to a set."`
	AddB64     []byte     `json:"add_b64,omitempty"`
	Remove     *string    `json:"remove,omitempty" doc:"Is removed from a set."`
	RemoveB64  []byte     `json:"remove_b64,omitempty"`
	Assign     *string    `json:"assign,omitempty" doc:"The new value of a register."`
	AssignB64  []byte     `json:"assign_b64,omitempty"`
	Enable     *bool      `json:"enable,omitempty" doc:"The new value of a flag."`
	Observe    *string    `json:"observe,omitempty" doc:"Is added to a HyperLogLog."`
	ObserveB64 []byte     `json:"observe_b64,omitempty"`
	Clear      bool       `json:"clear,omitempty" doc:"Removes everything in the field, or in the object."`
	Context    *string    `json:"context,omitempty" doc:"The context of the entry that is removed, or of the flag that is changed. Later changes stay. If stale, a clear fails."`
}

// parseContext returns the change's context, or nil if it has none. It refuses an empty context where
// it would count as none, and so undo changes that the client has not read.
func (c *change) parseContext() ([]byte, error) {
	context, err := parseGiven("context", orZero(c.Context), parseContext)
	mayUndo := c.Remove != nil || c.RemoveB64 != nil || c.Enable != nil || c.Clear
	if err == nil && mayUndo && c.Context != nil && len(context) == 0 {
		return nil, replica.Invalid("context",
			"is empty, so the read has found nothing to undo: leave the change out, or send it without a context to apply it to whatever is there")
	}
	return context, err
}

func (c *change) translate() (*ringdv1.Change, error) {
	add, errAdd := bytesOf("add", c.Add, c.AddB64)
	remove, errRemove := bytesOf("remove", c.Remove, c.RemoveB64)
	assign, errAssign := bytesOf("assign", c.Assign, c.AssignB64)
	observe, errObserve := bytesOf("observe", c.Observe, c.ObserveB64)
	context, errContext := c.parseContext()
	if err := cmp.Or(errAdd, errRemove, errAssign, errObserve, errContext); err != nil {
		return nil, err
	}
	out := &ringdv1.Change{Context: context}
	given := 0
	if c.Increment != nil {
		out.Change = &ringdv1.Change_Increment{Increment: *c.Increment}
		given++
	}
	if add != nil {
		out.Change = &ringdv1.Change_Add{Add: add}
		given++
	}
	if remove != nil {
		out.Change = &ringdv1.Change_Remove{Remove: remove}
		given++
	}
	if assign != nil {
		out.Change = &ringdv1.Change_Assign{Assign: assign}
		given++
	}
	if c.Enable != nil {
		out.Change = &ringdv1.Change_Enable{Enable: *c.Enable}
		given++
	}
	if observe != nil {
		out.Change = &ringdv1.Change_Observe{Observe: observe}
		given++
	}
	if c.Clear {
		out.Change = &ringdv1.Change_Clear{Clear: true}
		given++
	}
	if given != 1 {
		return nil, replica.Invalid("changes",
			"a change sets %d of the fields increment, add, remove, assign, enable, observe and clear: give exactly one", given)
	}
	for _, f := range c.Fields {
		kind, ok := kindNamed(f.Kind)
		if !ok {
			return nil, wrongValue("kind", f.Kind, errUse(kindForm))
		}
		name, err := bytesOf("name", f.Name, f.NameB64)
		if err != nil {
			return nil, err
		}
		out.Fields = append(out.Fields, &ringdv1.Field{Kind: kind, Name: name})
	}
	return out, nil
}

func updateData(x *requestState) error {
	var given update
	if err := x.decodeBody(&given); err != nil {
		return err
	}
	write, err := x.options.writeOptions()
	if err != nil {
		return err
	}
	request := &ringdv1.UpdateRequest{
		Key:       x.key(),
		Options:   write,
		RequestId: x.options.requestID,
		Changes:   make([]*ringdv1.Change, len(given.Changes)),
	}
	for i := range given.Changes {
		request.Changes[i], err = given.Changes[i].translate()
		if err != nil {
			return err
		}
	}
	if x.options.isResendable {
		if err := checkResendableChanges(request.Changes); err != nil {
			return err
		}
	}
	if _, err := do[*ringdv1.UpdateResponse](x, request); err != nil {
		return err
	}
	x.sendStatus(x.options.writtenStatus())
	return nil
}

type page struct {
	Entries []entry `json:"entries"`
	Count   *uint64 `json:"count,omitempty" doc:"The number of entries, if it was asked for."`
	Cursor  string  `json:"cursor,omitempty" doc:"Continues after these entries, if there are more."`
	Context string  `json:"context,omitempty" doc:"The context of the element that was asked for, even if the set no longer has it."`
}

// entry is one entry of a data type. Exactly one of the fields from Counter to Cardinality is set.
type entry struct {
	Fields      []mapField  `json:"fields,omitempty" doc:"The path to the field of a map."`
	Counter     json.Number `json:"counter,omitempty"`
	Element     *string     `json:"element,omitempty"`
	ElementB64  []byte      `json:"element_b64,omitempty"`
	Register    *string     `json:"register,omitempty"`
	RegisterB64 []byte      `json:"register_b64,omitempty"`
	Flag        *bool       `json:"flag,omitempty"`
	Cardinality *uint64     `json:"cardinality,omitempty"`
	Context     string      `json:"context,omitempty" doc:"Serves to remove this entry."`
}

func entryOf(e *ringdv1.Entry) entry {
	out := entry{Context: contextText(e.Context)}
	for _, f := range e.Fields {
		step := mapField{Kind: fieldKinds[f.Kind]}
		step.Name, step.NameB64 = textOrBytes(f.Name)
		out.Fields = append(out.Fields, step)
	}
	switch v := e.Value.(type) {
	case *ringdv1.Entry_Counter:
		out.Counter = json.Number(strconv.FormatInt(v.Counter, 10))
	case *ringdv1.Entry_WideCounter:
		out.Counter = json.Number(v.WideCounter)
	case *ringdv1.Entry_Element:
		out.Element, out.ElementB64 = textOrBytes(v.Element)
	case *ringdv1.Entry_Register:
		out.Register, out.RegisterB64 = textOrBytes(v.Register)
	case *ringdv1.Entry_Flag:
		out.Flag = &v.Flag
	case *ringdv1.Entry_Cardinality:
		out.Cardinality = &v.Cardinality
	}
	return out
}

// cursorText encodes a cursor so that it can be used in a URL query without escaping.
func cursorText(cursor []byte) string { return base64.RawURLEncoding.EncodeToString(cursor) }

func fetchData(x *requestState) error {
	o := &x.options
	got, err := do[*ringdv1.FetchResponse](x, &ringdv1.FetchRequest{
		Key: x.key(), Fields: o.fields, Element: o.element, CountOnly: o.countOnly, Cursor: o.cursor, Limit: o.limit,
		R: o.r, Pr: o.pr, Sloppy: o.sloppy, Timeout: o.timeout, WideCounters: true,
	})
	if err != nil {
		return err
	}
	out := page{
		Entries: make([]entry, len(got.Entries)),
		Cursor:  cursorText(got.Cursor),
		Context: contextText(got.Context),
	}
	for i, e := range got.Entries {
		out.Entries[i] = entryOf(e)
	}
	if o.countOnly {
		out.Count = &got.Count
	}
	return x.sendJSON(http.StatusOK, out)
}

type counter struct {
	Count json.Number `json:"count" doc:"Callers at the same time may get the same count."`
}

func increment(x *requestState) error {
	o := &x.options
	if err := x.checkIncrementTime(); err != nil {
		return err
	}
	write, err := o.writeOptions()
	if err != nil {
		return err
	}
	request := &ringdv1.IncrementRequest{Key: x.key(), Fields: o.fields, By: 1, Options: write, RequestId: o.requestID}
	if o.by != nil {
		request.By = *o.by
	}
	got, err := do[*ringdv1.IncrementResponse](x, request)
	if err != nil {
		return err
	}
	return x.sendJSON(http.StatusOK, counter{json.Number(cmp.Or(got.WideCount, strconv.FormatInt(got.Count, 10)))})
}
