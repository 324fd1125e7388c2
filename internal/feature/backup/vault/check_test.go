package vault

import (
	"errors"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/objects"
)

func TestCheck(t *testing.T) {
	lose := func(containing string) func(*world) {
		return func(w *world) {
			for _, key := range w.s3.Keys(containing) {
				w.s3.Change(key, func([]byte) []byte { return nil })
			}
		}
	}
	add := func(token string) func(*world) {
		return func(w *world) {
			w.job.Token = token
			_, err := w.try()
			check(w.t, err)
		}
	}
	changeKey := func(w *world) {
		w.config.KeyFile += "-other"
		w.addKey()
	}
	type steps []func(*world)
	for name, c := range map[string]struct {
		steps steps
		want  error
	}{
		"a manual backup":              {steps{add("")}, nil},
		"a run that could not report":  {steps{add("own")}, nil},
		"another key":                  {steps{changeKey}, nil},
		"a copy":                       {steps{add("other"), add("")}, ErrForeign},
		"a copy with another key":      {steps{add("other"), changeKey}, ErrForeign},
		"a copy that has pruned":       {steps{add("other"), lose("/000002-")}, ErrForeign},
		"another with the same number": {steps{lose("/000002-"), add("")}, ErrMissing},
		"a lost base":                  {steps{lose("/000001-")}, objects.ErrNotFound},
		"a lost part":                  {steps{lose("-000003.age")}, backupfile.ErrCorrupt},
		"not mounted":                  {steps{lose("")}, ErrNotMarked},
	} {
		w := newWorld(t)
		w.job.Token = "earlier"
		last := w.chains(1)
		for _, step := range c.steps {
			step(w)
		}
		err := w.Check(t.Context(), ExpectedBackups{Cluster: w.cluster, LastNumber: last.Number(), LastName: last.Name, Token: "own"})
		if !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func TestTheRunOfACopyIsNotResumed(t *testing.T) {
	for token, resumes := range map[string]bool{"own": true, "other": false} {
		w := newWorld(t)
		w.job.ResumeWithin = time.Hour
		w.job.Token = token
		refused := w.refuseFrom(2, storesAPart)
		if _, err := w.try(); !refused() || err == nil {
			t.Fatalf("got %v", err)
		}
		w.job.Token = "own"
		w.backUp("full")
		if (w.notes != "") != resumes {
			t.Errorf("%s: the notes are %q", token, w.notes)
		}
	}
}

func TestARunThatACopyOvertakesMakesNoBackup(t *testing.T) {
	for token, want := range map[string]error{"": nil, "own": nil, "other": ErrForeign} {
		o := newOwners(t)
		other := o.job
		other.Token = token
		o.job.Token = "own"
		o.job.RefusesForeign = true
		o.afterPieces(func() error {
			_, err := o.Make(t.Context(), other)
			return err
		})
		_, err := o.try()
		isStored := len(o.s3.Keys("/backups/000001-")) > 0
		if !errors.Is(err, want) || isStored != (want == nil) {
			t.Errorf("beside a run of %q: got %v, and the backup is stored: %t", token, err, isStored)
		}
	}
}
