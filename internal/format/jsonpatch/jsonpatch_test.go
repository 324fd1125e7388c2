package jsonpatch

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"
)

// patchOf expands operations such as "add /a 1; move /to /from" to JSON. A dot is the empty path.
func patchOf(short string) string {
	var all []string
	for one := range strings.SplitSeq(short, "; ") {
		words := append(strings.SplitN(one, " ", 3), "null")
		operand := `"value":` + words[2]
		if kinds[words[0]].needs == needsFrom {
			operand = fmt.Sprintf(`"from":%q`, strings.TrimPrefix(words[2], "."))
		}
		all = append(all, fmt.Sprintf(`{"op":%q,"path":%q,%s}`, words[0], strings.TrimPrefix(words[1], "."), operand))
	}
	return "[" + strings.Join(all, ",") + "]"
}

// An empty document does not exist. A result that begins with "!" is part of an error.
var cases = []struct{ document, patch, want string }{
	{`{}`, `add /a 1; add /b [ ]; add /a null`, `{"a":null,"b":[ ]}`},
	{`[ ]`, `add /- 1; add /1 3; add /1 2; add /0 [0]`, `[[0],1,2,3 ]`},
	{`{}`, `add /a~1b 1; add /~01 2; add / 3; add /" 4; add /- 5`, `{"a/b":1,"~1":2,"":3,"\"":4,"-":5}`},
	{`[1]`, `add /2 1`, `!beyond the list`},
	{`[1,2]`, `add /01 1`, `!not a position`},
	{`{}`, `add /a/b 1`, `!"a" does not exist`},
	{`{"a":"{"}`, `add /a/b 1`, `!neither an object nor a list`},
	{`{"a":1, "b":2, "c":3 }`, `remove /a; remove /c`, `{"b":2 }`},
	{`[[1],true ,null]`, `remove /0/0; remove /1`, `[[],null]`},
	{`[1]`, `remove /-`, `!does not exist`},
	{`{"a":1,"\u0061":2}`, `remove /a`, `!twice`},
	{`{}`, `replace /a 1`, `!does not exist`},
	{`1`, `replace . [2]; replace /0 "x"`, `["x"]`},
	{`[1,2,3]`, `move /2 /0; move . .`, `[2,3,1]`},
	{`{"a":{"b":1}}`, `move /a /a/b; move /ab /a; copy /c .`, `{"ab":1,"c":{"ab":1}}`},
	{`{"a":[1.0,"\u0061"],"b":null}`, `test . {"b":null,"a":[10e-1,"a"]}; add . 0`, `0`},
	{`9007199254740993`, `test . 9007199254740992`, `!differs`},
	{`"1"`, `test . 1`, `!differs`},
	{`{}`, `test /a null`, `!does not exist`},
	{`{"a":null}`, `default . {}; default /a 1; default /b []; add /b/- 1`, `{"a":null,"b":[1]}`},
	{`[18446744073709551615,0.1,1e2]`, `increment /0 2; increment /1 0.2; increment /2 -100`, `[18446744073709551617,0.3,0]`},
	{"\ufeff {\"x\": 1.50, \"\\u006e\" : 1}\n", `increment /n 1`, "\ufeff {\"x\": 1.50, \"\\u006e\" : 2}\n"},
	{`{"n":"1"}`, `increment /n 1`, `!not a number`},
	{`[]`, `increment /0 1`, `!does not exist`},
	{`1e999999999`, `increment . 1`, `!above 400`},
	{`1e400`, `increment . 1`, `!above 400`},
	{`2`, `test-gt . 1.9; test-ge . 2; test-ge . 1; test-le . 2; test-le . 3; test-lt . 10`, `2`},
	{`2`, `test-gt . 2`, `!2 is not above 2`},
	{`2`, `test-ge . 3`, `!2 is not at least 3`},
	{`2`, `test-lt . 2`, `!2 is not below 2`},
	{`2`, `test-le . 1`, `!2 is not at most 1`},
	{``, `default . {}; increment /n 5`, `{"n":5}`},
	{``, `increment /n 5`, `!does not exist`},
	{` `, `default . {}`, `!is not JSON`},
	{`[1]`, strings.Repeat(`copy /- .; `, 60) + `add . 1`, `!above the limit of 4096`},
}

func TestApply(t *testing.T) {
	for _, c := range cases {
		p, err := Parse([]byte(patchOf(c.patch)))
		if err != nil {
			t.Fatalf("%s: %v", c.patch, err)
		}
		got, err := p.Apply([]byte(c.document), 4096)
		if c.document == "" {
			got, err = p.Create(4096)
		}
		isRight := err == nil && string(got) == c.want
		if text, fails := strings.CutPrefix(c.want, "!"); fails {
			isRight = err != nil && strings.Contains(err.Error(), text)
		}
		if !isRight {
			t.Errorf("%s with %s: got %s, %v; want %s", c.document, c.patch, got, err, c.want)
		}
	}
}

var malformed = map[string]string{
	"[\"\xff\"]":                 "not UTF-8",
	`[`:                          "not JSON",
	`{}`:                         "not a list",
	`[1]`:                        "not an object",
	`[{"op":"add","op":"test"}]`: "op is given twice",
	`[{"op":"add","value":1}]`:   "path is missing",
	`[{"op":"add","path":""}]`:   "value is missing",
	`[{"op":"copy","path":""}]`:  "from is missing",

	patchOf(`add /a 1; inc /a 1`): `operation 1: op is "inc"`,
	patchOf(`add a 1`):            "a slash",
	patchOf(`add /~ 1`):           "a tilde",
	patchOf(`increment /a "1"`):   "not a number",
	patchOf(`remove .`):           "delete the key",
	patchOf(`move /a/b /a`):       "into itself",

	patchOf("remove " + strings.Repeat("/a", DepthMax+1)):               "32 steps",
	patchOf(strings.Repeat("remove /a; ", OperationsMax) + "remove /a"): "100 operations",
}

func TestParseRefuses(t *testing.T) {
	for text, want := range malformed {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: got %v, want %q", text, err, want)
		}
	}
}

func TestWorkIsBounded(t *testing.T) {
	p, _ := Parse([]byte(patchOf(strings.Repeat("test /0 1; ", 40) + "remove /0")))
	_, err := p.Apply([]byte(`[1,"`+strings.Repeat("x", largeBytes)+`"]`), 2*largeBytes)
	if err == nil || !strings.Contains(err.Error(), "more than 32 of these operations") {
		t.Errorf("got %v", err)
	}
}

// FuzzPatch checks that no input panics or gives anything but JSON, and that each add, remove and
// replace does to the text what edited does to the decoded value.
func FuzzPatch(f *testing.F) {
	for _, c := range cases {
		f.Add(c.document, patchOf(c.patch))
	}
	for text := range malformed {
		f.Add("{}", text)
	}
	f.Fuzz(func(t *testing.T, document, patch string) {
		p, err := Parse([]byte(patch))
		if err != nil && !utf8.ValidString(err.Error()) {
			t.Fatalf("protobuf can't carry the error %q", err)
		}
		document = strings.TrimPrefix(document, "\ufeff")
		for _, op := range p.operations {
			before, wrong := decode(document)
			after, err := Patch{[]operation{op}}.Apply([]byte(document), 4096)
			if _, isFailed := errors.AsType[*OperationError](err); wrong != nil || (err != nil && !isFailed) {
				return
			}
			if err == nil && !json.Valid(after) {
				t.Fatalf("%+v turns %s into %s", op, document, after)
			}
			// Decoding hides repeated names, and changes those that are not Unicode.
			isAmbiguous := strings.Contains(fmt.Sprint(err), "twice") || strings.Contains(fmt.Sprint(before), "\ufffd")
			if slices.Contains([]string{"add", "remove", "replace"}, op.name) && !isAmbiguous {
				got, _ := decode(string(after))
				if want, ok := edited(before, op.path.steps, op); ok != (err == nil) || (ok && !areEqual(got, want)) {
					t.Fatalf("%+v on %s: got %s, %v; want %v, %v", op, document, after, err, want, ok)
				}
			}
			document = string(after)
		}
	})
}

// edited is the reference for add, remove and replace.
func edited(value any, steps []string, op operation) (_ any, ok bool) {
	operand, _ := decode(op.value)
	if len(steps) == 0 {
		return operand, true
	}
	step := steps[0]
	adds, removes := len(steps) == 1 && op.name == "add", len(steps) == 1 && op.name == "remove"
	switch v := value.(type) {
	case map[string]any:
		child, exists := v[step]
		v[step], ok = edited(child, steps[1:], op)
		if removes {
			delete(v, step)
		}
		return v, ok && (exists || adds)
	case []any:
		for i := range v {
			switch {
			case step != strconv.Itoa(i):
			case adds:
				return slices.Insert(v, i, operand), true
			case removes:
				return slices.Delete(v, i, i+1), true
			default:
				v[i], ok = edited(v[i], steps[1:], op)
				return v, ok
			}
		}
		return append(v, operand), adds && (step == "-" || step == strconv.Itoa(len(v)))
	}
	return nil, false
}
