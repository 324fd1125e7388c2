package jsonpatch

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"
)

const (
	// OperationsMax is the most operations that a patch may have.
	OperationsMax = 100
	// DepthMax is the most steps that a path may have.
	DepthMax = 32
)

// Patch is a parsed JSON Patch.
type Patch struct{ operations []operation }

type operation struct {
	name       string // a key of kinds
	path, from pointer
	value      string   // JSON
	number     *big.Rat // the value, if the operation needs a number
}

// OnlyRemoves reports whether text is a patch that removes something, and otherwise only tests.
func OnlyRemoves(text []byte) bool {
	if !bytes.Contains(text, []byte(`"remove"`)) {
		return false
	}
	p, err := Parse(text)
	return err == nil && !slices.ContainsFunc(p.operations, func(o operation) bool {
		return o.name != "remove" && !strings.HasPrefix(o.name, "test")
	})
}

// Parse returns an error if text is invalid, whatever the document. The error text completes a
// sentence that begins with "the patch".
func Parse(text []byte) (Patch, error) {
	if !utf8.Valid(text) {
		return Patch{}, errors.New("is not UTF-8")
	}
	if err := checkJSON(text); err != nil {
		return Patch{}, err
	}
	list := gjson.ParseBytes(text)
	if !list.IsArray() {
		return Patch{}, errors.New(`is not a list of operations, such as [{"op":"increment","path":"/n","value":1}]`)
	}
	var p Patch
	for _, item := range list.ForEach {
		if len(p.operations) == OperationsMax {
			return Patch{}, fmt.Errorf("has more than %d operations", OperationsMax)
		}
		op, err := parseOperation(item)
		if err != nil {
			return Patch{}, fmt.Errorf("is wrong in operation %d: %w", len(p.operations), err)
		}
		p.operations = append(p.operations, op)
	}
	return p, nil
}

// checkJSON returns an error if text is not valid JSON, which gjson's parser would not notice.
func checkJSON(text []byte) error {
	if json.Valid(text) {
		return nil
	}
	return fmt.Errorf("is not JSON: %w", json.Unmarshal(text, new(json.RawMessage)))
}

func parseOperation(item gjson.Result) (op operation, err error) {
	fields, err := fieldsOf(item)
	if err != nil {
		return op, err
	}
	op.name = fields["op"].Str
	kind, isKnown := kinds[op.name]
	if !isKnown {
		return op, fmt.Errorf("op is %.40q: use one of %s", op.name, strings.Join(slices.Sorted(maps.Keys(kinds)), ", "))
	}
	op.path, err = parsePointer("path", fields["path"])
	if err != nil {
		return op, err
	}
	op.value = fields["value"].Raw
	switch {
	case kind.needs == needsNothing:
	case kind.needs == needsFrom:
		op.from, err = parsePointer("from", fields["from"])
	case op.value == "":
		err = errors.New("value is missing")
	case kind.needs == needsNumber:
		op.number, err = parseNumber(op.value)
	}
	switch {
	case err != nil:
	case op.name == "remove" && op.path.isRoot():
		err = errors.New("a patch can't remove the whole value: delete the key")
	case op.name == "move" && strings.HasPrefix(op.path.text, op.from.text+"/"):
		err = errors.New("a value can't be moved into itself")
	}
	return op, err
}

// fieldsOf returns the fields of an operation. It ignores unknown ones, as the RFC requires.
func fieldsOf(item gjson.Result) (map[string]gjson.Result, error) {
	if !item.IsObject() {
		return nil, errors.New("it is not an object")
	}
	fields := make(map[string]gjson.Result)
	for name, value := range item.ForEach {
		if fields[name.Str].Exists() {
			return nil, fmt.Errorf("%s is given twice", name.Str)
		}
		switch name.Str {
		case "op", "path", "from", "value":
			fields[name.Str] = value
		}
	}
	return fields, nil
}

// pointer is a JSON Pointer (RFC 6901).
type pointer struct {
	text  string
	steps []string // names of fields and positions in lists, unescaped
}

func (p pointer) isRoot() bool { return p.text == "" }

var unescaper = strings.NewReplacer("~1", "/", "~0", "~")

func parsePointer(field string, given gjson.Result) (pointer, error) {
	text := given.Str
	switch {
	case given.Type != gjson.String:
		return pointer{}, fmt.Errorf("%s is missing, or not a string", field)
	case text != "" && text[0] != '/':
		return pointer{}, fmt.Errorf(`%s is %.100q: put a slash before each step, as in "/address/city"`, field, text)
	case strings.Count(text, "~") != strings.Count(text, "~0")+strings.Count(text, "~1"):
		return pointer{}, fmt.Errorf("%s is %.100q: write a tilde as ~0", field, text)
	case strings.Count(text, "/") > DepthMax:
		return pointer{}, fmt.Errorf("%s has more than %d steps", field, DepthMax)
	}
	steps := strings.Split(text, "/")[1:]
	for i, step := range steps {
		steps[i] = unescaper.Replace(step)
	}
	return pointer{text, steps}, nil
}
