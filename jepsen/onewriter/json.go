package onewriter

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// jsonItem has the fields of all JSON that HTTP and ringctl answer.
type jsonItem struct {
	Key, Bucket, Cursor string
	Term, Version       json.Number
	Context             []byte
	Value               *valueText
	JSON                json.RawMessage
	Siblings, Entries   []jsonItem
	Items, Results      []jsonItem
	Error               *struct {
		Message      string
		MaybeApplied bool `json:"maybe_applied"`
	}
	End, Held, Released bool
	CaughtUp            bool `json:"caught_up"`
	Matches             int
	Keys, Count         int
	Token               uint64 `json:",string"`

	Fields               []fieldName
	Element, Register    *string
	Counter, Cardinality *int
	Flag                 *bool
	Sketch               []byte `json:"hll_b64"`
}

// valueText is a stored value. ringctl prints one of the type application/json as indented JSON,
// and any other as a string.
type valueText string

func (v *valueText) UnmarshalJSON(raw []byte) error {
	if raw[0] != '"' {
		var compact bytes.Buffer
		err := json.Compact(&compact, raw)
		*v = valueText(compact.String())
		return err
	}
	return json.Unmarshal(raw, (*string)(v))
}

// fieldName is the name of a map's field. An export writes only the name, and HTTP an object.
type fieldName string

func (f *fieldName) UnmarshalJSON(raw []byte) error {
	var object struct{ Name string }
	if json.Unmarshal(raw, &object) == nil {
		*f = fieldName(object.Name)
		return nil
	}
	return json.Unmarshal(raw, (*string)(f))
}

// items parses JSON objects that follow each other.
func items(raw []byte) ([]jsonItem, error) {
	var all []jsonItem
	for d := json.NewDecoder(bytes.NewReader(raw)); ; {
		var it jsonItem
		if err := d.Decode(&it); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, fmt.Errorf("%w: %w in %.200q", errInvalid, err, raw)
		}
		all = append(all, it)
	}
}

// err returns the error of a batch's item, or of a stream.
func (it jsonItem) err() error {
	switch {
	case it.Error == nil:
		return nil
	case it.Error.MaybeApplied:
		return errors.New(it.Error.Message)
	}
	return fmt.Errorf("%w: %s", errRefused, it.Error.Message)
}

// showValue adds a sibling to the read's result, without its padding.
func (q *request) showValue(key, value string) { q.show(key, strings.TrimSpace(value), "") }

// showCount adds a counter or a HyperLogLog to the read's result. 0 is no value.
func (q *request) showCount(key, path string, n int) {
	if n != 0 {
		q.show(key, path, strconv.Itoa(n))
	}
}

// showItem adds the values or entries of an item to the read's result.
func (q *request) showItem(key string, it jsonItem) {
	for _, inner := range append(it.Siblings, it.Entries...) {
		q.showItem(key, inner)
	}
	path := ""
	for _, f := range it.Fields {
		path += string(f) + "/"
	}
	switch {
	case it.Value != nil:
		q.showValue(key, string(*it.Value))
	case it.JSON != nil:
		q.showValue(key, string(it.JSON))
	case it.Element != nil:
		q.show(key, path+*it.Element, "")
	case it.Register != nil:
		q.show(key, path, *it.Register)
	case it.Counter != nil:
		q.showCount(key, path, *it.Counter)
	case it.Cardinality != nil:
		q.showCount(key, path, *it.Cardinality)
	case it.Flag != nil:
		q.show(key, path, strconv.FormatBool(*it.Flag))
	case it.Sketch != nil:
		q.show(key, path, "")
	}
}

// showRanged records a key of a range read. The callback values must call showValue. The keys have
// to arrive in order.
func (q *request) showRanged(key string, values func()) error {
	for earlier := range q.views {
		if earlier == key || earlier < key == q.reverse {
			return fmt.Errorf("%w: %s comes after %s", errInvalid, key, earlier)
		}
	}
	values()
	if q.views[key] == nil {
		q.show(key, "", "")
	}
	return nil
}
