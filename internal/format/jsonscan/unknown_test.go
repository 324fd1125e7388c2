package jsonscan

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"strings"
	"testing"
	"time"
)

type keptItem struct {
	N int `json:"n,omitempty"`
}

type keptBase struct {
	Name string `json:",omitempty"`
}

// selfDecoded has renamed its field, and reads the old name itself.
type selfDecoded struct{ New int }

func (s *selfDecoded) UnmarshalJSON(src []byte) error {
	var both struct{ Old, New int }
	err := json.Unmarshal(src, &both)
	s.New = both.Old + both.New
	return err
}

// selfStreamed is like selfDecoded, with the method of encoding/json/v2.
type selfStreamed struct{ New int }

func (s *selfStreamed) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return jsonv2.UnmarshalDecode(d, (*selfDecoded)(s))
}

// openEnded keeps the fields with other names in a map.
type openEnded struct {
	Item keptItem       `json:",embed"`
	Rest map[string]int `json:",embed"`
}

type flattened struct {
	Item keptItem `json:",embed"`
}

type keptState struct {
	keptBase
	Inline  keptItem            `json:",omitzero"`
	Pointer *keptItem           `json:",omitempty"`
	Map     map[string]keptItem `json:",omitempty"`
	List    []keptItem          `json:",omitempty"`
	Array   [2]keptItem         `json:",omitzero"`
	Own     selfDecoded         `json:",omitzero"`
	Stream  selfStreamed        `json:",omitzero"`
	Open    openEnded           `json:",omitzero"`
	Flat    flattened           `json:",omitzero"`
	Any     any                 `json:",omitempty"`
	At      time.Time           `json:",omitzero"`
	Retired struct{}            `json:"-"`
	PaidAt  time.Time           `json:"-"` // its tag was "paid_at"
}

func TestKeepUnknown(t *testing.T) {
	const list = `{"List":[{"n":1,"x":"a"},{"n":2,"x":"b"}]}`
	for name, c := range map[string]struct {
		stored string
		change func(*keptState)
		want   string // the result, or a part of the error
	}{
		"at the top":         {`{ "x\"" : [1, 2] , "Name":"a"}`, func(s *keptState) { s.Name = "b" }, `{"Name":"b","x\"":[1, 2]}`},
		"an emptied field":   {`{"Name":"a","x":1}`, func(s *keptState) { s.Name = "" }, `{"x":1}`},
		"another case":       {`{"NAME":"a"}`, func(s *keptState) { s.Name = "" }, `{}`},
		"two cases":          {`{"Name":"a","NAME":"b"}`, func(*keptState) {}, "ignores case"},
		"a retired field":    {`{"retired":1,"x":1}`, func(*keptState) {}, `{"x":1}`},
		"a retired tag":      {`{"paid_at":1,"paid-at":1,"x":1}`, func(*keptState) {}, `{"x":1}`},
		"a nested struct":    {`{"Inline":{"n":1,"x":1}}`, func(s *keptState) { s.Inline.N = 2 }, `{"Inline":{"n":2,"x":1}}`},
		"an omitted struct":  {`{"Inline":{"n":1,"x":1}}`, func(s *keptState) { s.Inline.N = 0 }, `{"Inline":{"x":1}}`},
		"a cleared pointer":  {`{"Pointer":{"n":1,"x":1}}`, func(s *keptState) { s.Pointer = nil }, `{}`},
		"a changed entry":    {`{"Map":{"k":{"x":1}}}`, func(s *keptState) { s.Map["k"] = keptItem{2} }, `{"Map":{"k":{"n":2,"x":1}}}`},
		"a deleted entry":    {`{"Map":{"k":{"x":1},"l":{"x":2}}}`, func(s *keptState) { delete(s.Map, "k") }, `{"Map":{"l":{"x":2}}}`},
		"a moved entry":      {`{"Map":{"k":{"x":1}}}`, func(s *keptState) { s.Map, s.List = nil, []keptItem{{}} }, `unknown field "x"`},
		"an array":           {`{"Array":[{"n":1,"x":1},{}]}`, func(s *keptState) { s.Array[0].N = 2 }, `{"Array":[{"n":2,"x":1},{}]}`},
		"a reordered slice":  {list, func(s *keptState) { s.List = []keptItem{{2}, {3}, {1}} }, `{"List":[{"n":2,"x":"b"},{"n":3},{"n":1,"x":"a"}]}`},
		"a removed element":  {list, func(s *keptState) { s.List = s.List[1:] }, `{"List":[{"n":2,"x":"b"}]}`},
		"a changed element":  {list, func(s *keptState) { s.List[0].N = 3 }, `unknown field "x"`},
		"one of two alike":   {`{"List":[{"x":1},{"x":2}]}`, func(s *keptState) { s.List = s.List[1:] }, "differ only in unknown fields"},
		"a field never set":  {`{"List":[{"n":1,"x":"","y":{"z":0}}]}`, func(s *keptState) { s.List[0].N = 3 }, `{"List":[{"n":3}]}`},
		"a type's own codec": {`{"Own":{"Old":1}}`, func(*keptState) {}, `{"Own":{"New":1}}`},
		"a codec of v2":      {`{"Stream":{"Old":1}}`, func(*keptState) {}, `{"Stream":{"New":1}}`},
		"an embed tag":       {`{"Flat":{"n":1,"x":1}}`, func(s *keptState) { s.Flat.Item.N = 2 }, `{"Flat":{"n":2,"x":1}}`},
		"an embedded map":    {`{"Open":{"a":1,"b":2}}`, func(s *keptState) { delete(s.Open.Rest, "a") }, `{"Open":{"b":2}}`},
		"an interface":       {`{"Any":{"a":1,"b":2}}`, func(s *keptState) { delete(s.Any.(map[string]any), "a") }, `{"Any":{"b":2}}`},
		"a cleared time":     {`{"At":"2020-01-01T00:00:00Z"}`, func(s *keptState) { s.At = time.Time{} }, `{}`},
	} {
		var s keptState
		if err := json.Unmarshal([]byte(c.stored), &s); err != nil {
			t.Fatal(err)
		}
		before, _ := json.Marshal(s)
		got, err := KeepUnknown([]byte(c.stored), before, before, &s) // as when the value is loaded
		if err == nil {
			c.change(&s)
			after, _ := json.Marshal(s)
			got, err = KeepUnknown(got, before, after, &s)
		}
		if err == nil && string(got) != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %s, %v, want %s", name, got, err, c.want)
		}
	}
}
