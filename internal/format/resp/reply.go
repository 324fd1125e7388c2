package resp

import (
	"fmt"
	"strconv"
)

// A Kind is the type of a reply.
type Kind uint8

// The kinds of replies. The comment on each kind's constructor says how RESP2 writes it.
const (
	KindNull Kind = iota
	KindNullArray
	KindStatus
	KindError
	KindInteger
	KindBoolean
	KindDouble
	KindBigNumber
	KindBulk
	KindVerbatim
	KindArray
	KindSet
	KindPush
	KindMap
	KindPairs
	KindPairedMap
)

// A Reply is an answer to a command. The zero value is [Null].
type Reply struct {
	Kind     Kind
	Text     string  // set for a status, error, big number, bulk string or verbatim string (with its format prefix)
	Integer  int64   // set for an integer, and for a boolean as 0 or 1
	Double   float64 // set for a double
	Elements []Reply // set for an aggregate such as an array; in a map and in pairs, keys and values alternate
}

// Null returns the reply for a missing string.
func Null() Reply { return Reply{} }

// NullArray returns the reply for a missing array. In RESP3, it is the same as [Null].
func NullArray() Reply { return Reply{Kind: KindNullArray} }

// OK returns the status OK.
func OK() Reply { return Status("OK") }

// Status returns a simple string. Line breaks in it are written as spaces.
func Status(text string) Reply { return Reply{Kind: KindStatus, Text: text} }

// Error returns an error, whose text begins with a code such as ERR. Line breaks in it are written as spaces.
func Error(text string) Reply { return Reply{Kind: KindError, Text: text} }

// Errorf is like [Error], with a format.
func Errorf(format string, args ...any) Reply { return Error(fmt.Sprintf(format, args...)) }

// Integer returns an integer.
func Integer[N int | int64](n N) Reply { return Reply{Kind: KindInteger, Integer: int64(n)} }

// Boolean returns a truth value, which is 0 or 1 in RESP2.
func Boolean(b bool) Reply {
	if b {
		return Reply{Kind: KindBoolean, Integer: 1}
	}
	return Reply{Kind: KindBoolean}
}

// Double returns a floating-point number, which is a bulk string in RESP2.
func Double(f float64) Reply { return Reply{Kind: KindDouble, Double: f} }

// Bulk returns a bulk string, which may contain any bytes.
func Bulk(text string) Reply { return Reply{Kind: KindBulk, Text: text} }

// Bulks returns an array of bulk strings.
func Bulks(texts []string) Reply {
	elements := make([]Reply, len(texts))
	for i, text := range texts {
		elements[i] = Bulk(text)
	}
	return Array(elements...)
}

// plainText is the prefix that marks a verbatim string as plain text. All such prefixes have the same length.
const plainText = "txt:"

// Verbatim returns a text for people to read, which is a bulk string in RESP2.
func Verbatim(text string) Reply { return Reply{Kind: KindVerbatim, Text: plainText + text} }

// Array returns a list of replies.
func Array(elements ...Reply) Reply { return Reply{Kind: KindArray, Elements: elements} }

// Set returns an unordered collection of replies. RESP2 writes it as an array.
func Set(elements ...Reply) Reply { return Reply{Kind: KindSet, Elements: elements} }

// Push returns a message that the server sends without being asked. RESP2 writes it as an array.
func Push(elements ...Reply) Reply { return Reply{Kind: KindPush, Elements: elements} }

// Map returns keys and values, which alternate in elements. It is a flat array in RESP2.
func Map(elements ...Reply) Reply { return Reply{Kind: KindMap, Elements: elements} }

// Pairs returns a list of pairs, such as members with their scores. RESP3 writes each pair as an
// array of two, and RESP2 writes one flat array.
func Pairs(elements ...Reply) Reply { return Reply{Kind: KindPairs, Elements: elements} }

// PairedMap is like [Map], but RESP2 writes each key and its value as an array of two.
func PairedMap(elements ...Reply) Reply { return Reply{Kind: KindPairedMap, Elements: elements} }

// ScriptStopped begins the error of a script that has reached a limit, and has changed nothing. RESP
// has no field for a reason, so programs of every release look for these words.
const ScriptStopped = "ERR the script was stopped"

// IsError reports whether r is an error.
func (r Reply) IsError() bool { return r.Kind == KindError }

// ReplyOverhead is the memory used by a Reply without its text and its elements, in bytes.
const ReplyOverhead = 64

// Size returns the bytes that r takes in memory. This is also an upper bound for its encoding.
func (r Reply) Size() int {
	size := ReplyOverhead + len(r.Text)
	for _, element := range r.Elements {
		size += element.Size()
	}
	return size
}

// String returns the quoted [Neutral] form of r.
func (r Reply) String() string { return strconv.Quote(string(r.Append(nil, Neutral))) }
