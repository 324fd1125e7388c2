package ring

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
)

// Versions of the JSON form. Only a ring that records moved replica slots (see Ring.Arrival) is written in
// version 2.
const (
	ringVersion         = 1
	ringVersionArrivals = 2
)

// ringJSON is the stored form of a Ring. It lists each member once, and refers to owners by their
// index in that list.
type ringJSON struct {
	Version    int        `json:"version"`
	Seed       uint64     `json:"seed"`
	Partitions int        `json:"partitions"`
	Replicas   int        `json:"replicas"`
	RaisedFrom int        `json:"raised_from,omitempty"`
	Epoch      Epoch      `json:"epoch"`
	Members    []MemberID `json:"members,omitempty"`
	// Slots[p] are the owners of partition p, as indexes into Members.
	Slots [][]int `json:"slots,omitempty"`
	// Epochs lists the epochs at which the owners of partitions last changed. Changed[p] is an index into Epochs.
	Epochs  []Epoch `json:"epochs,omitempty"`
	Changed []int   `json:"changed,omitempty"`
	// Arrivals has one triple for each replica slot that has moved: the partition, the slot index, and the
	// number of the move that gave the slot to its owner.
	Arrivals [][3]uint64 `json:"arrivals,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (r *Ring) MarshalJSON() ([]byte, error) { return json.Marshal(r.encoded()) }

// encoded returns the stored form of r. A ring has exactly one such form: members are in the order
// of their ids, and epochs in the order in which partitions refer to them.
func (r *Ring) encoded() ringJSON {
	out := ringJSON{
		Version: ringVersion, Seed: r.config.Seed, Partitions: r.config.Partitions, Replicas: r.config.Replicas,
		RaisedFrom: r.raisedFrom, Epoch: r.epoch, Members: r.Members(),
	}
	for p, owners := range r.slots {
		row := make([]int, len(owners))
		for i, id := range owners {
			row[i], _ = slices.BinarySearchFunc(out.Members, id, MemberID.Compare)
		}
		out.Slots = append(out.Slots, row)
		at := slices.Index(out.Epochs, r.changed[p])
		if at < 0 {
			at = len(out.Epochs)
			out.Epochs = append(out.Epochs, r.changed[p])
		}
		out.Changed = append(out.Changed, at)
	}
	for s, number := range r.arrivals {
		out.Arrivals = append(out.Arrivals, [3]uint64{uint64(s.Partition), uint64(s.Index), number})
	}
	slices.SortFunc(out.Arrivals, func(a, b [3]uint64) int { return slices.Compare(a[:], b[:]) })
	if len(out.Arrivals) > 0 {
		out.Version = ringVersionArrivals
	}
	return out
}

// UnmarshalJSON implements json.Unmarshaler. It accepts only a ring that satisfies Check, with tables as
// MarshalJSON writes them; otherwise r stays as it was.
func (r *Ring) UnmarshalJSON(src []byte) error {
	var in ringJSON
	d := json.NewDecoder(bytes.NewReader(src))
	d.DisallowUnknownFields()
	if err := d.Decode(&in); err != nil {
		return fmt.Errorf("ring: decoding JSON: %w", err)
	}
	if _, err := d.Token(); err != io.EOF {
		return errors.New("ring: decoding JSON: unexpected data after the ring")
	}
	if in.Version != ringVersion && in.Version != ringVersionArrivals {
		return fmt.Errorf("ring: decoding JSON: format version %d is not known", in.Version)
	}
	next := Ring{config: Config{in.Seed, in.Partitions, in.Replicas}, raisedFrom: in.RaisedFrom, epoch: in.Epoch}
	if len(in.Changed) != len(in.Slots) {
		return fmt.Errorf("ring: decoding JSON: %d partitions have slots, but %d have epochs",
			len(in.Slots), len(in.Changed))
	}
	for p, row := range in.Slots {
		owners := make([]MemberID, len(row))
		for i, m := range row {
			if m < 0 || m >= len(in.Members) {
				return fmt.Errorf("ring: decoding JSON: partition %d names member %d, but only %d are listed",
					p, m, len(in.Members))
			}
			owners[i] = in.Members[m]
		}
		next.slots = append(next.slots, owners)
		if in.Changed[p] < 0 || in.Changed[p] >= len(in.Epochs) {
			return fmt.Errorf("ring: decoding JSON: partition %d names epoch %d, but only %d are listed",
				p, in.Changed[p], len(in.Epochs))
		}
		next.changed = append(next.changed, in.Epochs[in.Changed[p]])
	}
	if len(in.Arrivals) > 0 {
		next.arrivals = make(map[Slot]uint64, len(in.Arrivals))
	}
	for _, a := range in.Arrivals {
		if a[0] >= uint64(len(in.Slots)) || a[1] >= uint64(in.Replicas) {
			return fmt.Errorf("ring: decoding JSON: a recorded move names slot %d of partition %d, which does not exist",
				a[1], a[0])
		}
		next.arrivals[Slot{PartitionID(a[0]), int(a[1])}] = a[2]
	}
	if err := next.Check(); err != nil {
		return err
	}
	want := next.encoded()
	if !slices.Equal(in.Members, want.Members) {
		return errors.New("ring: decoding JSON: the table of members is not the sorted list of owners")
	}
	if !slices.Equal(in.Epochs, want.Epochs) {
		return errors.New("ring: decoding JSON: the table of epochs does not list each epoch once, in the order in which the partitions refer to them")
	}
	if !slices.Equal(in.Arrivals, want.Arrivals) || in.Version != want.Version {
		return errors.New("ring: decoding JSON: the table of recorded moves (arrivals) is unsorted, or does not match the format version")
	}
	*r = next
	return nil
}
