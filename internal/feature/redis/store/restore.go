package store

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
)

var errPartMissing = replica.Errorf(replica.KindPrecondition,
	"restoring a large Redis key: an earlier part of it is missing, so the key is unchanged: restore it again")

// RestorePart is like Restore, for one part of a large keyset's backup. The parts of a key must be
// restored in order, and the key changes only with the last one. A part without a value deletes its
// key.
func (s *Store) RestorePart(id keyset.ID, part keyset.BackupPart, overwrite bool) (keyset.Outcome, error) {
	var entries []keyset.Entry
	if len(part.Value) > 0 {
		entries = []keyset.Entry{part.Entry()}
	}
	outcome, err := s.restore(id, entries, []string{part.Name}, overwrite)
	if outcome == keyset.Aborted {
		return 0, errPartMissing
	}
	return outcome, err
}

// Restore recreates the keys of a backed-up keyset that are currently missing. If overwrite is set,
// it also replaces keys that differ, and deletes keys that appear only in the given earlier backups
// of the keyset. Other keys are left alone. The outcome is keyset.Done, keyset.Equal or keyset.Kept.
func (s *Store) Restore(
	id keyset.ID, saved *keyset.Keyset, earlier []*keyset.Keyset, overwrite bool,
) (keyset.Outcome, error) {
	world, err := s.world()
	if err != nil {
		return 0, err
	}
	entries, names := saved.Live(world.Earliest), deletedKeys(saved, earlier)
	for _, e := range entries {
		names = append(names, e.Name)
	}
	slices.Sort(names)
	return s.restore(id, entries, names, overwrite)
}

// restore writes entries from a backup. Without overwrite, it only creates missing keys. With
// overwrite, it sets each key in names to its entry, or deletes the key if it has no entry. The
// backup may come from a database that keysets keys differently, so each key's keyset is recomputed.
func (s *Store) restore(id keyset.ID, entries []keyset.Entry, names []string, overwrite bool) (keyset.Outcome, error) {
	if !s.calls.Enter() {
		return 0, errStopping
	}
	defer s.calls.Leave()
	if slices.ContainsFunc(entries, func(e keyset.Entry) bool { return !id.FitsInSomeDatabase(e.Name) }) {
		return 0, replica.Invalid("value",
			"contains a Redis key whose {tag} does not match the key of the backup record")
	}
	if err := cmp.Or(checkDatabase(id.DB), s.prepare(clock.Now().Add(s.callTime()))); err != nil {
		return 0, err
	}
	steps := restoringSteps(id.DB, entries, names, overwrite)
	if len(steps) == 0 && overwrite {
		return s.keep(id, clock.Now().Add(s.callTime()))
	} else if len(steps) == 0 {
		return keyset.Equal, nil
	}
	ids := slices.Collect(maps.Keys(steps))
	outcomes := make([]keyset.Outcome, len(ids))
	err := s.each(len(ids), func(i int) error {
		result, err := s.takeWhenUnlocked(ids[i], *steps[ids[i]], clock.Now().Add(s.callTime()))
		outcomes[i] = result.Outcome
		return err
	})
	for _, weightiest := range []keyset.Outcome{keyset.Done, keyset.Kept} {
		if slices.Contains(outcomes, weightiest) {
			return weightiest, err
		}
	}
	return outcomes[0], err
}

// restoringSteps splits entries and names by keyset, and returns the restore step for each keyset.
func restoringSteps(db int, entries []keyset.Entry, names []string, overwrite bool) map[keyset.ID]*keyset.Step {
	steps := make(map[keyset.ID]*keyset.Step)
	stepFor := func(name string) *keyset.Step {
		id := keyset.Of(command.Key{DB: db, Name: name})
		if steps[id] == nil {
			steps[id] = &keyset.Step{Kind: keyset.StepAdd}
		}
		return steps[id]
	}
	for _, e := range entries {
		step := stepFor(e.Name)
		step.Entries = append(step.Entries, e)
	}
	if overwrite {
		for _, name := range names {
			step := stepFor(name)
			step.Kind = keyset.StepReplace
			step.Names = append(step.Names, name)
		}
	}
	return steps
}

// keep returns the outcome of restoring an empty backup of a keyset: keyset.Equal if the keyset has no
// keys now either, and keyset.Kept otherwise.
func (s *Store) keep(id keyset.ID, deadline time.Time) (keyset.Outcome, error) {
	g, err := s.readKeyset(id, deadline)
	if err == nil && !g.HasShelf() && len(g.Live(s.member.TimeOfDay().Earliest)) == 0 {
		return keyset.Equal, nil
	}
	return keyset.Kept, err
}

// deletedKeys returns the names of the keys that are in an earlier backup of a keyset, but not in
// the backup being restored.
func deletedKeys(saved *keyset.Keyset, earlier []*keyset.Keyset) []string {
	isDeleted := make(map[string]bool)
	for _, g := range earlier {
		for _, name := range g.Names() {
			if !saved.Entry(name).HasValue() {
				isDeleted[name] = true
			}
		}
	}
	return slices.Collect(maps.Keys(isDeleted))
}
