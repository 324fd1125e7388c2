package restoring

import (
	"crypto/sha256"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// In a section that has lost records, a value may be outdated, a deleted key may have been written
// again, and a set may lack elements. So such a section is always restored as without Overwrite.

// SectionsOf returns the sorted sections of a chain that may have records of the selection.
func SectionsOf(chain backupfile.Chain, choice Selection) (sections []records.Section) {
	header := chain.Last().Header
	mayHaveMoved := mayHaveMovedKeys(chain)
	for _, t := range header.BucketTypes {
		if !choice.isWhole() && t.Name != choice.BucketType {
			continue
		}
		only := choice.partitions(header, t)
		for p := range header.Partitions {
			if only == nil || slices.Contains(only, p) || mayHaveMoved {
				sections = append(sections, records.Section{BucketType: t.Name, Partition: p})
			}
		}
	}
	slices.SortFunc(sections, records.Section.Compare)
	return sections
}

// damage says where a salvaged chain may have lost values. It is empty without Overwrite, which alone
// has to treat these places differently.
type damage struct {
	sections map[records.Section]bool
	// keepsKeys has the bucket types in which no key is deleted, because movedKeyFilter can't tell
	// whether the key has moved to a damaged section.
	keepsKeys map[string]bool
}

func (r *restorer) findDamage(chain backupfile.Chain) {
	if !r.Overwrite {
		return
	}
	r.damage = damage{sections: make(map[records.Section]bool), keepsKeys: make(map[string]bool)}
	mayHaveMoved := mayHaveMovedKeys(chain)
	for _, l := range r.Losses {
		if l.IsReplaced {
			continue
		}
		for _, s := range l.Sections {
			r.damage.sections[s] = true
			r.damage.keepsKeys[s.BucketType] = mayHaveMoved
		}
	}
	if len(r.damage.sections) == 0 {
		return
	}
	r.notef("--overwrite does not apply to the damaged partitions: their keys keep their present values")
	if mayHaveMoved {
		r.notef("--overwrite deletes no key of the damaged bucket types")
	}
}

// overwrites reports whether r may replace or delete what the cluster has.
func (p *pipeline) overwrites(r *ringdv1.Record) bool {
	return p.choice.Overwrite && !p.damage.sections[records.SectionOf(r)]
}

// digestOf identifies the losses in a journal. Other losses yield another sequence of records.
func digestOf(losses []backupfile.Loss) []byte {
	hash := sha256.New()
	for _, l := range losses {
		fmt.Fprintln(hash, l.Number, l.Sections, l.IntactBytes)
	}
	return hash.Sum(nil)
}
