package vault

import (
	"net/http"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/s3test"
)

func (o *owners) expectNote(text string) {
	o.t.Helper()
	if !strings.Contains(o.notes, text) {
		o.t.Errorf("the notes %q lack %q", o.notes, text)
	}
}

func TestUnknownChangesAreFoundByComparison(t *testing.T) {
	o := newOwners(t)
	o.backUp("full")
	o.write(0)
	o.backUp("changes")
	if o.notes != "" {
		t.Errorf("ordinary backups have the notes %q", o.notes)
	}
	o.hasNoLog = true
	o.write(1)
	if m := o.backUp("changes"); m.Totals.Changed != 1 || m.Totals.Records != partitions {
		t.Errorf("the backup has %+v", m.Totals)
	}
	o.expectNote("partitions [1 3] were read whole to find their changes, because at member b, the log is gone")
	o.expect("1 2 3")
}

func TestAnotherReaderStoresOnlyChanges(t *testing.T) {
	for failing, why := range map[string]string{"a": "member b has not written", "ab": "no owner could"} {
		o := newOwners(t)
		o.backUp("full")
		o.write(0)
		o.fails = func(member string, _ uint32) bool { return strings.Contains(failing, member) }
		if m := o.backUp("changes"); m.Totals.Changed != 1 {
			t.Errorf("%s: the backup has %+v", failing, m.Totals)
		}
		o.expectNote(why)
		o.expect("1 2")
	}
}

func TestAComparisonBuildsOnRoundsButNotOnOverlays(t *testing.T) {
	o := newStrictOwners(t, "lost", "key")
	o.hasNoLog = true
	m := o.backUp("full")
	if m.Totals.Changed != partitions+1 {
		t.Errorf("two rounds with one change have %+v", m.Totals)
	}
	o.had[m.Name][1] = "overlay"
	o.mu.values[1] = "overlay"
	if m := o.backUp("changes"); m.Totals.Changed != 1 {
		t.Errorf("the next backup has %+v", m.Totals)
	}
	o.expect("1 2")
}

func TestFullPiecesOfAnOldReleaseAreReported(t *testing.T) {
	o := newOwners(t)
	o.backUp("full")
	o.hasNoLog = true
	o.isOld = true
	o.backUp("changes")
	o.expectNote("partitions [0 2] are stored whole, because member a can't list their changes")
	o.expect("1 2")
}

// lastDataPart returns the name of an object with records, which the next backup is not due to verify.
func lastDataPart(m *Manifest) string { return m.Parts[len(m.Parts)-len(m.Index)-1].Name }

func TestAPieceIsFullIfItsBaseIsUnavailable(t *testing.T) {
	o := newOwners(t)
	part := lastDataPart(o.backUp("full"))
	o.hasNoLog = true
	o.s3.Intercept(func(out http.ResponseWriter, r *http.Request) bool {
		isRefused := strings.HasSuffix(r.URL.Path, part)
		if isRefused {
			s3test.Refuse(out, http.StatusServiceUnavailable, "SlowDown")
		}
		return isRefused
	})
	o.backUp("changes")
	o.s3.Intercept(nil)
	o.expectNote("are stored whole, because the earlier backups could not be read")
	o.expect("1 2")
}

func TestAComparisonThatFindsCorruptionBeginsANewChain(t *testing.T) {
	o := newOwners(t)
	part := lastDataPart(o.backUp("full"))
	o.s3.Change(o.s3.Keys(part)[0], func(b []byte) []byte { b[len(b)-3] ^= 1; return b })
	var damage error
	o.job.FoundDamage = func(err error) { damage = err }
	o.hasNoLog = true
	o.backUp("full")
	if !IsCorruption(damage) {
		t.Errorf("the damage is %v", damage)
	}
	o.expect("1! 3")
}
