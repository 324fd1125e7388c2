package crdt

import (
	"errors"

	"github.com/ringd/ringd/internal/base/sortkey"
	"github.com/ringd/ringd/replica/causal"
)

// Field is a field of a map. Two fields with the same name and different kinds are different fields.
type Field struct {
	Kind Kind
	Name string
}

// Part identifies a separately stored piece of a CRDT, such as a set element or a map field. A
// counter, register, flag or HyperLogLog is stored in the zero Part. A counter also has one part,
// called a record, for each recent exactly-once increment.
type Part struct {
	// Fields is the path from the outermost map to the part. All but the last field are maps.
	Fields []Field
	// Member, if not nil, names a set element or a counter's exactly-once increment.
	Member *Member
}

// Member names an element of a set or, if the field Record is true, an exactly-once increment of a
// counter by its request id.
type Member struct {
	Record bool
	Name   string
}

// Record returns the part of a counter that holds the increment of an exactly-once request. Each
// such request has a part of its own, so two attempts leave two siblings there, which count once.
func Record(id causal.RequestID) Part {
	return Part{Member: &Member{Record: true, Name: string(id[:])}}
}

// Folded returns the part of a counter into which old exactly-once increments are summed before
// their records are removed. It equals [Record] of the zero request id.
func Folded() Part { return Record(causal.RequestID{}) }

// RecordOf reports whether p is the record of an exactly-once increment, and returns its request
// id. For [Folded], the id is zero.
func (p Part) RecordOf() (causal.RequestID, bool) {
	var id causal.RequestID
	if p.Member == nil || !p.Member.Record || len(p.Member.Name) != len(id) {
		return id, false
	}
	copy(id[:], p.Member.Name)
	return id, true
}

// Kind returns the kind of p in an object of the given kind. For an element or a record, it is the
// kind of its set or counter.
func (p Part) Kind(object Kind) Kind {
	if n := len(p.Fields); n > 0 {
		return p.Fields[n-1].Kind
	}
	return object
}

// ErrPart says that a name is not the name of a part.
var ErrPart = errors.New("crdt: malformed storage key of a CRDT part")

// In the encoded name of a Part, one of these bytes precedes each Field and the Member. Members
// sort before fields.
const (
	markElement = 'e'
	markRecord  = 'i'
	markField   = 'm' // followed by the field's Kind
)

// AppendObject appends the prefix that the names of all parts of an object have in common. So names sort by
// object first.
func AppendObject(dst []byte, object string) []byte { return sortkey.Append(dst, []byte(object)) }

// Append appends the name of p within its object. Names sort by fields, then by member, each in the
// order of its bytes. The name of a map or set is the prefix of the names of everything in it.
func (p Part) Append(dst []byte) []byte {
	for _, f := range p.Fields {
		dst = sortkey.Append(append(dst, markField, byte(f.Kind)), []byte(f.Name))
	}
	switch {
	case p.Member == nil:
		return dst
	case p.Member.Record:
		dst = append(dst, markRecord)
	default:
		dst = append(dst, markElement)
	}
	return append(dst, p.Member.Name...)
}

// Name returns the name of p in the given object, as it is stored in a key.
//
//	        +------------------+--------+----------------------+
//	name    | object (sortkey) | fields | member, if p has one |
//	        +------------------+--------+----------------------+
//	        +-----+-----------+----------------+
//	field   | 'm' | Kind (1B) | Name (sortkey) |
//	        +-----+-----------+----------------+
//	        +--------------------------------------+------+
//	member  | 'e' for an element, 'i' for a record | Name |
//	        +--------------------------------------+------+
func (p Part) Name(object string) string { return string(p.Append(AppendObject(nil, object))) }

// CutObject splits the name of a part into the name of its object and the name within the object.
// The error is ErrPart.
func CutObject(name string) (object, part string, err error) {
	object, part, err = sortkey.CutString(name)
	if err != nil {
		return "", "", ErrPart
	}
	return object, part, nil
}

// IsIncrement reports whether name, which includes the object, is that of the [Record] of an
// exactly-once increment.
func IsIncrement(name string) bool {
	_, part, _ := CutObject(name) // the part of a malformed name is empty
	return len(part) == len(foldedName) && part[0] == markRecord && part != foldedName
}

// ParsePart parses a name that Append wrote. The error is ErrPart.
func ParsePart(name string) (Part, error) {
	var p Part
	rest := []byte(name)
	for len(rest) > 0 {
		switch rest[0] {
		case markElement, markRecord:
			p.Member = &Member{Record: rest[0] == markRecord, Name: string(rest[1:])}
			return p, nil
		case markField:
		default:
			return Part{}, ErrPart
		}
		if len(rest) < 2 || !Kind(rest[1]).InMaps() {
			return Part{}, ErrPart
		}
		field, after, err := sortkey.Cut(rest[2:])
		if err != nil {
			return Part{}, ErrPart
		}
		p.Fields = append(p.Fields, Field{Kind: Kind(rest[1]), Name: string(field)})
		rest = after
	}
	return p, nil
}
