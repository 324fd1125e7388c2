package backupfile

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Header is the beginning of a backup. Each header has the cluster's whole configuration.
type Header struct {
	// ID is a random identifier of the backup.
	ID string `json:"id"`
	// Base is the ID of the backup to which this one adds changes. It is empty in a full backup.
	Base string `json:"base,omitempty"`
	// Number is the backup's sequence number, starting at 1. It is greater than that of the base
	// backup.
	Number int `json:"number"`
	// Started is when the backup began, by the clock of the program that made it.
	Started time.Time `json:"started"`

	Cluster     string      `json:"cluster"`
	Partitions  uint32      `json:"partitions"`
	BucketTypes BucketTypes `json:"bucket_types"`
	// Seed is the cluster's hash seed, or 0 if that is not known.
	Seed uint64 `json:"seed,omitempty"`
	// TypeSeeds has the hash seed of each bucket type that is shared with another site and does not use
	// the cluster's seed. It is nil if and only if an earlier release wrote the backup.
	TypeSeeds map[string]uint64 `json:"type_seeds,omitzero"`
	// TypeDeletions has, for each bucket type that reuses the name of a deleted one, the number of that
	// deletion. It is nil if that is not known, as in a manual backup.
	TypeDeletions map[string]uint64 `json:"type_deletions,omitzero"`
	// Skipped names the bucket types that the backup leaves out, sorted.
	Skipped []string `json:"skipped,omitempty"`
	// Groups names the groups that read the change feed of each bucket type. The list is empty if
	// there were none. It is nil if they are not known.
	Groups map[string][]ConsumerGroup `json:"groups,omitempty"`
	// Settings has the settings that differ from their defaults.
	Settings map[string]string `json:"settings,omitempty"`
	// Accounts is the document returned by the ExportAccounts RPC. AccountsOn is true if authentication
	// was enabled.
	Accounts   []byte `json:"accounts,omitempty"`
	AccountsOn bool   `json:"accounts_on,omitempty"`
}

// ConsumerGroup identifies a consumer group of a change feed. Bucket is empty if it reads the whole bucket type.
type ConsumerGroup struct {
	Name   string `json:"name"`
	Bucket []byte `json:"bucket,omitempty"`
}

// Kind returns "full" or "changes".
func (h Header) Kind() string {
	if h.Base == "" {
		return "full"
	}
	return "changes"
}

// DeletedTypes returns the bucket types of h that the given header lacks, or that are known to have been
// created again since.
func (h Header) DeletedTypes(next Header) []string {
	present := next.BucketTypes.byName()
	knowsDeletions := h.TypeDeletions != nil && next.TypeDeletions != nil
	return slices.DeleteFunc(h.BucketTypes.Names(), func(name string) bool {
		isCreatedAgain := knowsDeletions && h.TypeDeletions[name] != next.TypeDeletions[name]
		return present[name] != nil && !isCreatedAgain
	})
}

// LacksStrictType reports whether the given header has a strict bucket type that h lacks. A backup with h can't
// be resumed then, because it would have only a part of the transactions that have used this type.
func (h Header) LacksStrictType(next Header) bool {
	known := h.BucketTypes.byName()
	return slices.ContainsFunc(next.BucketTypes, func(t *ringdv1.BucketType) bool {
		return t.GetStrict() && !known[t.Name].GetStrict()
	})
}

// CheckTypesKept returns an error unless every bucket type of h that the given header has too
// places its keys in the same partitions, and converts stored objects to records in the same way.
func (h Header) CheckTypesKept(next Header) error {
	present := next.BucketTypes.byName()
	for _, was := range h.BucketTypes {
		is := present[was.Name]
		if is == nil {
			continue
		}
		isPlacedAlike := is.Separator == was.Separator && next.TypeSeeds[is.Name] == h.TypeSeeds[is.Name]
		isStoredAlike := is.Data == was.Data && is.Precision == was.Precision && is.Strict == was.Strict
		isShownAlike := is.GetLastWriteWins() == was.GetLastWriteWins() && is.GetDisableWins() == was.GetDisableWins()
		if !isPlacedAlike || !isStoredAlike || !isShownAlike {
			return fmt.Errorf("bucket type %s has changed in a setting that affects how its keys are partitioned or backed up", was.Name)
		}
	}
	return nil
}

// BucketTypes are bucket types that are encoded in the JSON form of protobuf.
type BucketTypes []*ringdv1.BucketType

// Names returns the names, sorted.
func (types BucketTypes) Names() []string { return slices.Sorted(maps.Keys(types.byName())) }

func (types BucketTypes) byName() map[string]*ringdv1.BucketType {
	named := make(map[string]*ringdv1.BucketType)
	for _, t := range types {
		named[t.Name] = t
	}
	return named
}

// MarshalJSON implements json.Marshaler.
func (types BucketTypes) MarshalJSON() (_ []byte, err error) {
	encoded := make([]json.RawMessage, len(types))
	for i, t := range types {
		encoded[i], err = (protojson.MarshalOptions{UseProtoNames: true}).Marshal(t)
		if err != nil {
			return nil, err
		}
	}
	return json.Marshal(encoded)
}

// UnmarshalJSON implements json.Unmarshaler.
func (types *BucketTypes) UnmarshalJSON(src []byte) error {
	var encoded []json.RawMessage
	if err := json.Unmarshal(src, &encoded); err != nil {
		return err
	}
	for _, one := range encoded {
		t := new(ringdv1.BucketType)
		if err := protojson.Unmarshal(one, t); err != nil {
			return err
		}
		*types = append(*types, t)
	}
	return nil
}

// Totals are the progress counters of a backup. They are written at each checkpoint, and at the end.
type Totals struct {
	// Sections is how many sections (records.Section) are complete.
	Sections int `json:"sections"`
	// Records is the number of records that the cluster had in the completed sections, changed or not.
	Records int64 `json:"records"`
	// Changed and Deleted count the values and the deletions in this backup.
	Changed int64 `json:"changed"`
	Deleted int64 `json:"deleted"`
}

// trailer is the payload of the last frame. Earlier releases write and read only the Totals.
type trailer struct {
	Totals
	Ended time.Time `json:"ended,omitzero"`
	// Offset is where this frame begins, counted from the start of its backup. If the frame lies
	// further into a file than that, other backups precede this one in the file.
	Offset int64          `json:"offset,omitempty"`
	Cut    TxnConsistency `json:"cut,omitzero"`
}
