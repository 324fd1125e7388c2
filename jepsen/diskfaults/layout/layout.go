// Package layout finds the records in the intact files of a data directory, so that a test can
// corrupt each kind of record. A random offset would seldom hit a footer or a header.
package layout

import (
	"bytes"
	"encoding/json"
	"path"
	"regexp"
	"strings"
)

// Span is the range of a file's bytes from Begin up to, and without, End.
type Span struct{ Begin, End int }

// Records has the spans of a file's records, by their kind. No span is empty.
type Records map[string][]Span

func (r Records) add(kind string, begin, length int) {
	if length > 0 {
		r[kind] = append(r[kind], Span{begin, begin + length})
	}
}

// Of returns the records of a file, given its path from the data directory. A file of an unknown
// format is one record, without the zeros at its end.
func Of(name string, content []byte) (Records, error) {
	switch base := path.Base(name); {
	case len(content) == 0:
		return nil, nil
	case path.Ext(base) == ".sst":
		return ofTable(content)
	case path.Ext(base) == ".blob":
		return ofBlobFile(content)
	case path.Ext(base) == ".db":
		return ofBolt(content), nil
	case strings.HasPrefix(base, "MANIFEST-"), path.Dir(name) == "store" && path.Ext(base) == ".log":
		return ofLog(content), nil
	case path.Ext(base) == ".json" && json.Valid(content):
		return ofJSON(content), nil
	}
	r := Records{}
	r.add("any", 0, len(bytes.TrimRight(content, "\x00")))
	return r, nil
}

// jsonToken matches a string with the colon that makes it a name, or the digits of a number.
var jsonToken = regexp.MustCompile(`"(?:[^"\\]|\\.)*":?|\d+`)

// ofJSON leaves out the punctuation, because every parser notices a fault there.
func ofJSON(content []byte) Records {
	r := Records{}
	for _, token := range jsonToken.FindAllIndex(content, -1) {
		begin, length := token[0], token[1]-token[0]
		switch content[token[1]-1] {
		case ':':
			r.add("name", begin+1, length-len(`"":`))
		case '"':
			r.add("value", begin+1, length-len(`""`))
		default:
			r.add("value", begin, length)
		}
	}
	return r
}
