package jsonscan_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/format/jsonscan"
)

type stored struct {
	Value    json.RawMessage   `json:"value"`
	Metadata map[string]string `json:"metadata,omitempty"`
}

type item struct {
	stored
	Key   string  `json:"key"`
	Items []*item `json:"items"`
	Any   any
	Lower int `json:"x"`
	Upper int `json:"X"`
}

// repeats has texts, each with the field that it repeats.
var repeats = map[string]string{
	`null`: "",
	` { "items" : [ { } , null , { "items" : [ ] } ] , "key" : "\\\"}," } `: "",
	`{"key":"a","items":[{"key":"b"},{"key":"c"}]}`:                         "",
	`{"VALUE":{"key":1,"key":2}}`:                                           "",
	`{"metadata":{"a":"1","A":"2"}}`:                                        "",
	`{"x":1,"X":2,"unknown":[{}],"other":1}`:                                "",
	`{"key":"a","key":"a"}`:                                                 "key",
	`{"key":null,"KEY":"b"}`:                                                "key",
	`{"key":"a","\u212aey":"b"}`:                                            "key", // the Kelvin sign
	`{"items":[],"itemſ":[]}`:                                               "items",
	`{"items":[{},{"value":{"a":[]},"Value":2}]}`:                           "value",
	`{"metadata":{"a":"1","\u0061":"2"}}`:                                   "a",
	`{"any":[[],[{"value":{"b":1,"b":2}}]]}`:                                "b",
}

func TestCheckRepeats(t *testing.T) {
	for text, name := range repeats {
		err := jsonscan.CheckFields([]byte(text), new(item))
		if (err == nil) != (name == "") || err != nil && !strings.Contains(err.Error(), `"`+name+`" twice`) {
			t.Errorf("%s: got %v, want the field %q", text, err, name)
		}
	}
}

// No valid text causes a panic, and a field is found again after any value.
func FuzzCheckRepeats(f *testing.F) {
	for text := range repeats {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if !json.Valid([]byte(text)) {
			return
		}
		if jsonscan.CheckFields([]byte(`{"items":[`+text+`],"items":[]}`), new(item)) == nil {
			t.Error("the repeated field was not found")
		}
	})
}

func BenchmarkCheckRepeats(b *testing.B) {
	text := []byte(`{"items":[` + strings.Repeat(`{"key":"account-17","value":{"name":"alice","balance":100}},`, 100) + `{}]}`)
	check := func(text []byte, target any) error { return jsonscan.CheckFields(text, target) }
	for name, read := range map[string]func([]byte, any) error{"decode": json.Unmarshal, "check": check} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if err := read(text, new(item)); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
