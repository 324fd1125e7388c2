package entity

import (
	"encoding"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"reflect"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/format/jsonscan"
)

// checkLoadable returns an error unless an entity could load the encoded state. encoding/json writes
// some values that it can't read, such as a field of type error that is not nil.
func (r *serviceRunner) checkLoadable(key string, encoded []byte) error {
	if r.isAlwaysLoadable {
		return nil
	}
	_, state := r.def.New(&Handle{Key: key, runner: r})
	err := r.recovering("decoding a state", func() error {
		// The decoder limits nesting, so the state has to be as deep as in its record.
		record := slices.Concat([]byte(`{"State":`), encoded, []byte(`}`))
		if err := json.Unmarshal(record, &struct{ State any }{state}); err != nil {
			return err
		}
		_, err := json.Marshal(state) // as entity.load does
		return err
	})
	if err != nil {
		return permanentErrorf("the state of service %q is not stored, because it could not be loaded again: %v",
			r.def.Name, err)
	}
	return nil
}

// isAlwaysLoadable reports whether encoding/json can certainly read all that it writes for type t.
// The outer types are those that contain t.
func isAlwaysLoadable(t reflect.Type, outer ...reflect.Type) bool {
	if t == reflect.TypeFor[time.Time]() {
		return true
	}
	if hasOwnEncoding(t) || slices.Contains(outer, t) { // a recursive type can nest too deeply
		return false
	}
	outer = append(outer, t)
	switch t.Kind() {
	case reflect.Interface:
		return false
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return isAlwaysLoadable(t.Elem(), outer...)
	case reflect.Map:
		isPlainKey := t.Key().Kind() != reflect.Pointer && isAlwaysLoadable(t.Key(), outer...)
		return isPlainKey && isAlwaysLoadable(t.Elem(), outer...)
	case reflect.Struct:
		for i := range t.NumField() {
			switch f := t.Field(i); {
			case f.Tag.Get("json") == "-", !f.IsExported() && !f.Anonymous: // not stored
			case !f.IsExported() && f.Type.Kind() == reflect.Pointer: // the decoder can't set it
				return false
			case !isAlwaysLoadable(f.Type, outer...):
				return false
			}
		}
	}
	return true
}

// hasOwnEncoding reports whether encoding/json calls a method of t.
func hasOwnEncoding(t reflect.Type) bool {
	switch reflect.New(t).Interface().(type) {
	case json.Unmarshaler, jsonv2.UnmarshalerFrom, encoding.TextUnmarshaler:
		return true
	}
	return jsonscan.EncodesItself(t)
}
