package mergepatch

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestApply(t *testing.T) {
	for _, c := range []struct{ document, patch, want string }{
		// The examples of RFC 7396, appendix A.
		{`{"a":"b"}`, `{"a":"c"}`, `{"a":"c"}`},
		{`{"a":"b"}`, `{"b":"c"}`, `{"a":"b","b":"c"}`},
		{`{"a":"b"}`, `{"a":null}`, `{}`},
		{`{"a":"b","b":"c"}`, `{"a":null}`, `{"b":"c"}`},
		{`{"a":["b"]}`, `{"a":"c"}`, `{"a":"c"}`},
		{`{"a":"c"}`, `{"a":["b"]}`, `{"a":["b"]}`},
		{`{"a":{"b":"c"}}`, `{"a":{"b":"d","c":null}}`, `{"a":{"b":"d"}}`},
		{`{"a":[{"b":"c"}]}`, `{"a":[1]}`, `{"a":[1]}`},
		{`["a","b"]`, `["c","d"]`, `["c","d"]`},
		{`{"a":"b"}`, `["c"]`, `["c"]`},
		{`{"a":"foo"}`, `null`, `null`},
		{`{"a":"foo"}`, `"bar"`, `"bar"`},
		{`{"e":null}`, `{"a":1}`, `{"e":null,"a":1}`},
		{`[1,2]`, `{"a":"b","c":null}`, `{"a":"b"}`},
		{`{}`, `{"a":{"bb":{"ccc":null}}}`, `{"a":{"bb":{}}}`},

		// What the patch does not name stays as it is.
		{`{"z":12345678901234567890123,"y":1.50e+3,"x":"\u00e9<"}`, `{"b":98765432109876543210,"a":-0.0}`, `{"z":12345678901234567890123,"y":1.50e+3,"x":"\u00e9<","b":98765432109876543210,"a":-0.0}`},
		{"\ufeff {\n  \"a\": 1 ,\n  \"b\" : 2\n}\n", ` {"a":null, "b":3, "c": true} `, "\ufeff {\n  \"b\" : 3 ,\n  \"c\": true\n}\n"},
		{`{"a":1,"a":2}`, `{"b":3}`, `{"a":1,"a":2,"b":3}`},
		{`{"\u0061":1,"a.b":2}`, `{"a":3}`, `{"\u0061":3,"a.b":2}`},
		{`null`, `{"a":[{"b":null},null]}`, `{"a":[{"b":null},null]}`},
		{`{` + strings.Repeat(" ", 100) + `"a":1}`, `{"b":2}`, `{` + strings.Repeat(" ", 100) + `"a":1,"b":2}`},
	} {
		if err := Check([]byte(c.patch)); err != nil {
			t.Errorf("the patch %s %v", c.patch, err)
		}
		if got, err := Apply([]byte(c.document), []byte(c.patch)); string(got) != c.want || err != nil {
			t.Errorf("%q with %s: got %q, %v, want %q", c.document, c.patch, got, err, c.want)
		}
	}
}

func TestRefusals(t *testing.T) {
	nested := func(depth int) string { return strings.Repeat(`{"a":`, depth) + "1" + strings.Repeat("}", depth) }
	for _, c := range []struct{ document, patch, want string }{
		{`{}`, ``, "is not JSON"},
		{`{}`, `{"a":1} {}`, "is not JSON"},
		{`{}`, "\"\xff\"", "is not UTF-8"},
		{`{}`, `{"a":{"b":1,"b":null}}`, `"b" twice`},
		{`{}`, nested(DepthMax + 1), "more than 32 deep"},
		{`{}`, strings.Repeat("[", 1<<20), "max depth"},
		{`milk`, nested(DepthMax), "is not JSON"},
		{``, `1`, "is not JSON"},
		{`{"a":1,"a":2}`, `{"a":3}`, `"a" twice`},
	} {
		err := Check([]byte(c.patch))
		if err == nil {
			_, err = Apply([]byte(c.document), []byte(c.patch))
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q with %.50s: got %v, want %q", c.document, c.patch, err, c.want)
		}
	}
}

// merged is the definition of a merge patch, for decoded values.
func merged(target, patch any) any {
	changes, isObject := patch.(map[string]any)
	if !isObject {
		return patch
	}
	fields, isObject := target.(map[string]any)
	if !isObject {
		fields = map[string]any{}
	}
	for name, change := range changes {
		if fields[name] = merged(fields[name], change); change == nil {
			delete(fields, name)
		}
	}
	return fields
}

// drawText draws JSON with white space wherever it may stand.
func drawText(t *rapid.T, depth int) string {
	space := func() string { return rapid.SampledFrom([]string{"", "", " ", "\r\n\t"}).Draw(t, "space") }
	if depth == 0 || rapid.IntRange(0, 3).Draw(t, "kind") == 0 {
		return space() + rapid.SampledFrom([]string{`null`, `null`, `true`, `-1e5`, `0`, `"},\\"`, `"\""`, `[{"a":null}, "]"]`}).Draw(t, "value") + space()
	}
	var fields []string
	for _, name := range rapid.SliceOfDistinct(rapid.SampledFrom([]string{`"a"`, `"b"`, `""`, `"\",:"`}), rapid.ID).Draw(t, "names") {
		fields = append(fields, space()+name+space()+":"+drawText(t, depth-1))
	}
	return space() + "{" + strings.Join(fields, ",") + space() + "}" + space()
}

func TestApplyAgreesWithTheDefinition(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		decode := func(text string) (value any) {
			if err := json.Unmarshal([]byte(text), &value); err != nil {
				t.Fatalf("%q: %v", text, err)
			}
			return value
		}
		document, patch := drawText(t, 3), drawText(t, 3)
		got, err := Apply([]byte(document), []byte(patch))
		if want := merged(decode(document), decode(patch)); err != nil || !reflect.DeepEqual(decode(string(got)), want) {
			t.Fatalf("%q with %q: got %q, %v, want %v", document, patch, got, err, want)
		}
	})
}
