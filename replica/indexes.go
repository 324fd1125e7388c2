package replica

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ringd/ringd/replica/crdt"
)

// Indexes is a sorted, comma-separated list of a bucket type's secondary indexes. Each is named by
// its fields: the path of a JSON field, such as "address.zip", or "meta:" followed by a metadata key.
// The name of a compound index has several fields, with commas between them. In the list, fieldSeparator
// stands for those commas.
type Indexes string

const (
	// indexesMax bounds the indexes of a bucket type, because each adds to the cost of every put.
	indexesMax = 16
	// indexNameBytesMax bounds the name of an index, which is part of each of its entries.
	indexNameBytesMax = 128
	// IndexFieldsMax bounds the fields of a compound index, whose terms are part of each of its entries.
	IndexFieldsMax = 4
	// fieldSeparator is a control character, so no field has it, and release 0.8 refuses a type with it.
	fieldSeparator = "\x1f"
)

// NewIndexes returns the indexes with the given names. The error is of KindInvalid.
func NewIndexes(names ...string) (Indexes, error) {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) > indexesMax {
		return "", Invalid("indexes", "%d indexes given, but a bucket type can have at most %d", len(names), indexesMax)
	}
	for i, name := range names {
		if err := checkIndexName(name); err != nil {
			return "", err
		}
		names[i] = strings.ReplaceAll(name, ",", fieldSeparator)
	}
	return Indexes(strings.Join(names, ",")), nil
}

func checkIndexName(name string) error {
	fields := IndexFields(name)
	for i, field := range fields {
		switch {
		case field == "" || field == "meta:" || len(name) > indexNameBytesMax:
			return Invalid("indexes",
				"%.40q is not a valid name: use up to %d bytes, such as city, address.zip, meta:owner or city,age",
				name, indexNameBytesMax)
		case strings.ContainsFunc(field, unicode.IsControl) || !utf8.ValidString(field):
			return Invalid("indexes", "%q has a control character or invalid UTF-8", name)
		case strings.HasPrefix(field, ".") || strings.HasPrefix(field, "$.") ||
			strings.Contains(field, "[]") || field != strings.TrimSpace(field):
			return Invalid("indexes",
				"%q is not a field path: write only the names of the fields, such as address.zip, without a leading $. or dot, [] for arrays, or surrounding spaces",
				field)
		case slices.Contains(fields[:i], field):
			return Invalid("indexes", "%q has the field %q twice", name, field)
		case i == IndexFieldsMax:
			return Invalid("indexes", "%q has %d fields, and the limit is %d", name, len(fields), IndexFieldsMax)
		}
	}
	return nil
}

// IndexFields returns the fields in the name of an index. There is at least one.
func IndexFields(name string) []string { return strings.Split(name, ",") }

// IsCompound reports whether the index of that name has several fields.
func IsCompound(name string) bool { return strings.Contains(name, ",") }

// HasCompound reports whether one of the indexes has several fields.
func (x Indexes) HasCompound() bool { return strings.Contains(string(x), fieldSeparator) }

// Names returns the names of the indexes as a slice.
func (x Indexes) Names() []string {
	if x == "" {
		return nil
	}
	names := strings.Split(string(x), ",")
	for i, name := range names {
		names[i] = strings.ReplaceAll(name, fieldSeparator, ",")
	}
	return names
}

// CheckIndex returns an error of KindInvalid if t has no index of that name.
func (t BucketType) CheckIndex(name string) error {
	if slices.Contains(t.Indexes.Names(), name) {
		return nil
	}
	if t.Indexes == "" {
		return Invalid("index", "bucket type %q has no indexes", t.Name)
	}
	return Invalid("index", "bucket type %q has no index %.200q, only %q", t.Name, name, t.Indexes.Names())
}

func (t BucketType) validateIndexes() error {
	sorted, err := NewIndexes(t.Indexes.Names()...)
	switch {
	case err != nil:
		return err
	case sorted != t.Indexes:
		return Invalid("indexes", "%q is not a sorted, comma-separated list of distinct names", t.Indexes)
	case t.Indexes != "" && t.Data.Kind != crdt.None:
		return Invalid("indexes", "apply only to plain values, not to a %v", t.Data.Kind)
	}
	return nil
}

// BuildIndexes asks a vnode to index one more page of the objects that it had before an index was
// added. The answer is a WorkAnswer.
type BuildIndexes struct{}

// SweepIndexes asks a member to search one more page of its member-wide indexes for entries that no
// vnode uses any more, and to delete them. It always goes to the vnode of partition 0. The answer is
// a WorkAnswer.
type SweepIndexes struct{}

// IsProbe reports whether m only asks whether an index is built. A probe names no bucket. If it names
// no index either, it asks about the index of an ordered type's keys.
func (m *Range) IsProbe() bool { return m.Bucket == "" }

// WorkAnswer reports a vnode's progress in a background job that runs page by page, such as
// BuildIndexes or ClearType.
type WorkAnswer struct {
	Done  bool
	Bytes int // about how much the vnode has read for this page
	// VersionFloor is set only in answers to ClearType. It is a lower bound for future versions of
	// strict keys, so that they exceed all versions that the vnode has removed.
	VersionFloor uint64
}

func (BuildIndexes) message() {}
func (SweepIndexes) message() {}
func (WorkAnswer) message()   {}
