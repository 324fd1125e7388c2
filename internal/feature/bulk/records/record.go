package records

import (
	"bytes"
	"cmp"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Section identifies the records of one bucket type in one partition. An interrupted scan resumes
// at the start of a section.
type Section struct {
	BucketType string
	Partition  uint32
}

// Sections returns a Section for every partition of each of the given bucket types, in scan order.
func Sections(types []*ringdv1.BucketType, partitions uint32) []Section {
	var all []Section
	for _, t := range types {
		for p := range partitions {
			all = append(all, Section{t.GetName(), p})
		}
	}
	slices.SortFunc(all, Section.Compare)
	return all
}

// SectionOf returns the section (bucket type and partition) that contains r.
func SectionOf(r *ringdv1.Record) Section { return Section{r.Key.GetBucketType(), r.Partition} }

// Compare orders sections by bucket type, then by partition.
func (s Section) Compare(other Section) int {
	return cmp.Or(cmp.Compare(s.BucketType, other.BucketType), cmp.Compare(s.Partition, other.Partition))
}

// Compare orders the records of one cluster as a scan reads them. It returns 0 for records of the
// same key or entry, whatever their values are.
func Compare(a, b *ringdv1.Record) int {
	return cmp.Or(
		SectionOf(a).Compare(SectionOf(b)),
		bytes.Compare(a.Key.GetBucket(), b.Key.GetBucket()),
		bytes.Compare(a.Key.GetKey(), b.Key.GetKey()),
		slices.CompareFunc(a.Entry.GetFields(), b.Entry.GetFields(), compareFields),
		bytes.Compare(a.Entry.GetElement(), b.Entry.GetElement()),
	)
}

func compareFields(a, b *ringdv1.Field) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), bytes.Compare(a.Name, b.Name))
}

// Deletion returns a record that marks r's key, or its entry in a data type, as deleted.
func Deletion(r *ringdv1.Record) *ringdv1.Record {
	return &ringdv1.Record{Key: r.Key, Partition: r.Partition, Entry: EntryName(r.Entry), Deleted: true}
}

// EntryName returns only the parts of e that identify it within its map or set: the field path and
// the set element. It returns nil if e is nil.
func EntryName(e *ringdv1.Entry) *ringdv1.Entry {
	if _, isElement := e.GetValue().(*ringdv1.Entry_Element); isElement || e == nil {
		return e
	}
	return &ringdv1.Entry{Fields: e.Fields}
}

// ValueBytes returns the size of the values in r.
func ValueBytes(r *ringdv1.Record) int64 {
	n := len(r.Sketch) + len(r.Entry.GetElement()) + len(r.Entry.GetRegister())
	for _, s := range r.Siblings {
		n += len(s.Value)
	}
	return int64(n)
}
