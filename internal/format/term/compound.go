package term

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/base/sortkey"
	"github.com/ringd/ringd/replica"
)

// A compound index lists a key under a tuple: one term for each leading field, and one for the last
// field. The SortCode of a tuple consists of:
//
//	the number of leading fields, as a digit
//	a sortkey part for each leading term (see appendLeading)
//	a sortkey part with the SortCode of the last term
//	the spelling of each leading term, with a comma after each
//
// So the entries with the same leading terms lie together, in the order of a simple index on the last
// field. A spelling is empty unless the term is a text that reads as a number. Such a text lies among
// the numbers of its value, so that a query reads one range, and its spelling tells "1.1" from "1.10".

const (
	// kindHash begins the code of a long leading text.
	kindHash = "h"
	// kindRefused begins a refusedCode, which lies before all tuples.
	kindRefused = "!"
)

// appendLeading appends the beginning of the codes of all tuples with the given leading terms. These need
// no order, so a hash stands for a long text, and a query never has to read values to tell two of them apart.
func appendLeading(dst []byte, leading []Term) []byte {
	dst = append(dst, '0'+byte(len(leading)))
	for _, t := range leading {
		if n, ok := numberCode(t.Text); ok {
			dst = sortkey.Append(dst, []byte(n))
		} else if len(t.Text) < textBytesMax {
			dst = sortkey.Append(append(dst, kindText...), []byte(t.Text))
		} else {
			sum := sha256.Sum256([]byte(t.Text))
			dst = sortkey.Append(append(dst, kindHash...), sum[:])
		}
	}
	return dst
}

// tupleCode returns the code of a tuple, given the code of its last term.
func tupleCode(leading []Term, last SortCode) SortCode {
	var space [128]byte // enough for most codes
	code := sortkey.Append(appendLeading(space[:0], leading), []byte(last))
	for _, t := range leading {
		if !t.IsNumber && readsAsNumber(t.Text) {
			code = append(code, t.Text...)
		}
		code = append(code, ',')
	}
	return SortCode(code)
}

// Last returns the code of the last term of a tuple. For a simple index, it returns c itself.
func (c SortCode) Last() SortCode {
	if c == "" || !isDigits(string(c[:1])) {
		return c
	}
	var part []byte
	rest := []byte(c[1:])
	for range c[0] - '0' + 1 {
		part, rest, _ = sortkey.Cut(rest) // a malformed code gives an empty one, which no value has
	}
	return SortCode(part)
}

// refusedCode returns the only code of a value that a put would refuse for a compound index. Such a value is
// older than the index, or was restored. Queries can't find it, so they fail until it is gone or has expired.
// The codes sort by the expiry, which is in Unix milliseconds, or 0 for never.
func refusedCode(expiry int64) SortCode {
	return SortCode(fmt.Sprintf("%s%016x", kindRefused, cmp.Or(expiry, math.MaxInt64)))
}

// EntriesOfRefused returns the range of the entries of values that a put would refuse, and that have not
// expired by the given time.
func EntriesOfRefused(expiredBy int64) replica.KeyRange {
	return replica.KeyRange{From: refusedCode(max(expiredBy, 0) + 1).Entry(""), To: replica.PrefixRange(kindRefused).To}
}

// ErrRefused returns the error of a query whose index has the given entry in EntriesOfRefused.
func ErrRefused(index, entry string) *replica.Error {
	_, key, _ := CutEntry(entry)
	return replica.Errorf(replica.KindPrecondition,
		"the index %q can't list the key %.200q, whose value has several terms in separate fields, or more than %d: "+
			"change or delete that value", index, key, PerIndexMax)
}

// Leading is what a query asks of the leading fields of a compound index: a value for each, which matches
// as by [Equal]. The zero value asks nothing, and is that of a simple index.
type Leading struct{ values []Term }

// NewLeading returns the Leading for a query of an index, given the values by their fields. The error is of
// KindInvalid, and says that a leading field has no value, or that another field has one.
func NewLeading(index string, where map[string][]byte) (l Leading, _ error) {
	fields := replica.IndexFields(index)
	fields = fields[:len(fields)-1]
	for field := range where {
		if !slices.Contains(fields, field) {
			return Leading{}, replica.Invalid("where",
				"has the field %.200q, but takes only the fields before the last one of the index %.200q", field, index)
		}
	}
	for _, field := range fields {
		value, ok := where[field]
		if !ok {
			return Leading{}, replica.Invalid("where",
				"lacks the field %.200q: give a value for each field before the last one of the index %.200q", field, index)
		}
		l.values = append(l.values, Term{Text: string(value)})
	}
	return l, nil
}

// Entries returns the range of index entries that a query has to scan, given [Condition.Entries] of its last field.
func (l Leading) Entries(last replica.KeyRange) replica.KeyRange {
	if len(l.values) == 0 {
		return last
	}
	prefix := SortCode(appendLeading(nil, l.values))
	end := prefix + SortCode(last.To)
	if last.To == "" {
		end = SortCode(replica.PrefixRange(string(prefix)).To)
	}
	return replica.KeyRange{From: (prefix + SortCode(last.From)).Entry(""), To: end.Entry("")}
}

// Wants reports whether l matches the leading terms of an entry that is within [Leading.Entries].
func (l Leading) Wants(at SortCode) bool {
	rest := string(at[strings.LastIndexByte(string(at), 0x01)+1:]) // that byte ends the last part, and no spelling has it
	for _, value := range l.values {
		var spelling string
		spelling, rest, _ = strings.Cut(rest, ",")
		if spelling != "" && spelling != value.Text {
			return false
		}
	}
	return true
}

// String returns a text that identifies l, like [Union.String]. It is empty for the zero value.
func (l Leading) String() string {
	var text []byte
	for _, value := range l.values {
		text = fmt.Appendf(text, "%q", value.Text)
	}
	return string(text)
}
