package restoring

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/spotcheck"
	"github.com/ringd/ringd/cmd/ringctl/internal/statefile"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
)

const (
	// journalVersion is the version of the restore journal. The journal stores progress as counts of
	// records, so the version must change whenever the selection or the order of records changes.
	journalVersion = 3
	// saveEvery is the interval between saves of the journal. It bounds the work that is repeated after
	// a crash.
	saveEvery = time.Second
)

// journal records in a file how far a restore has come. If the file can't be written, the restore continues without it.
type journal struct {
	path  string // empty if nothing is recorded
	note  func(string)
	state journalState
	saved time.Time
}

// journalState is the content of a restore's journal file.
type journalState struct {
	Version int `json:"version"`
	// Restore identifies the backup, the target cluster and the selected data. A restore with other
	// parameters ignores the journal.
	Restore string `json:"restore"`
	// Done is the segmentProgress.Done of the segment wholeBackup, and Segments has the progress of all
	// others.
	Done     int64                      `json:"done"`
	Segments map[string]segmentProgress `json:"segments,omitempty"`
	Order    sendOrder                  `json:"order"`
	// Evidence shows whether the cluster still has what the progress counts. Releases before 0.8 omit it.
	Evidence *spotcheck.Evidence `json:"evidence,omitempty"`
	// Services and Found hold what a resumed restore can't learn from the segments that it skips: the
	// services with timers or messages, and the indexes of the Selection.Buckets that have a value.
	Services []savedService `json:"services,omitempty"`
	Found    []int          `json:"found,omitempty"`
	// PostponedRates lists the bucket types whose rate limit has yet to be set from the backup. Without
	// this list, a later run would mistake their current limit for the user's choice.
	PostponedRates []string `json:"postponed_rates,omitempty"`
	// PostponedQuotas is the same for quotas.
	PostponedQuotas []string `json:"postponed_quotas,omitempty"`
}

// segmentProgress says how far the restore of a segment has come.
type segmentProgress struct {
	// Done is the number of leading records that have been restored, and that a resumed restore skips.
	Done int64 `json:"done"`
	// IsFinished is true if these are all records. A resumed restore then does not read the segment.
	IsFinished bool `json:"finished,omitempty"`
}

// Resumes reports whether Run would continue an interrupted restore of the backup.
func Resumes(ctx context.Context, backup *backupfile.Backup, c Config) (bool, error) {
	if !c.Resume {
		return false, nil
	}
	status, err := c.Cluster.Client.Admin().Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		return false, err
	}
	c.Note = func(string) {} // Run prints the notes
	return openJournal(c, backup.ID, status.ClusterId).hasProgress(), nil
}

func openJournal(c Config, backup, cluster string) *journal {
	restore := fmt.Sprintf("backup %s, cluster %s, type %q, buckets %q, key %q, prefix %q, into %q, overwrite %t",
		backup, cluster, c.BucketType, c.Buckets, c.Key, c.Prefix, c.Into, c.Overwrite)
	if len(c.Losses) > 0 {
		restore += fmt.Sprintf(", losses %x", digestOf(c.Losses))
	}
	j := &journal{path: c.Journal, note: c.Note, state: journalState{Version: journalVersion, Restore: restore}}
	var found journalState
	src, err := os.ReadFile(j.path)
	if err == nil && len(src) > 0 && (json.Unmarshal(src, &found) != nil || found.Restore == "") {
		j.note(j.path + " is not the state of a restore, and is left alone: the progress is not recorded")
		j.path = ""
	}
	switch fits := found.Version == journalVersion && found.Restore == restore; {
	case fits && c.Resume:
		j.state = found
	case fits:
		j.state.PostponedRates = found.PostponedRates
		j.state.PostponedQuotas = found.PostponedQuotas
		j.note("starting over (--resume would have continued the unfinished restore)")
		j.startOver()
	case c.Resume:
		j.note("there is no record of an unfinished restore like this one: starting over, which does no harm")
	}
	return j
}

func (j *journal) hasProgress() bool { return j.state.Done > 0 || len(j.state.Segments) > 0 }

// progress returns a copy of the progress of all segments, by their names.
func (j *journal) progress() map[string]segmentProgress {
	all := map[string]segmentProgress{wholeBackup: {Done: j.state.Done}}
	maps.Copy(all, j.state.Segments)
	return all
}

// startOver forgets the progress of all segments. It saves the journal at once, because the first records
// that are written again would make the old progress pass its check.
func (j *journal) startOver() {
	j.state.Done = 0
	j.state.Segments = nil
	j.save()
}

// startOverWith is like startOver, for the segments of one bucket type.
func (j *journal) startOverWith(bucketType string) {
	maps.DeleteFunc(j.state.Segments, func(name string, _ segmentProgress) bool { return typeOfSegment(name) == bucketType })
	j.state.Evidence.Forget(bucketType)
	j.save()
}

// advance records the progress of a segment.
func (j *journal) advance(segment string, p segmentProgress) {
	switch {
	case segment == wholeBackup:
		j.state.Done = p.Done
	case j.state.Segments == nil:
		j.state.Segments = map[string]segmentProgress{segment: p}
	default:
		j.state.Segments[segment] = p
	}
	if time.Since(j.saved) >= saveEvery {
		j.save()
	}
}

// postpone adds a bucket type to one of the state's lists of limits that are set at the end of the restore.
func (j *journal) postpone(list *[]string, bucketType string) {
	if slices.Contains(*list, bucketType) {
		return
	}
	*list = append(*list, bucketType)
	j.save()
}

// end removes the journal if the restore is complete, and saves it otherwise.
func (j *journal) end(isComplete bool) {
	if isComplete && j.path != "" {
		if err := os.Remove(j.path); err != nil && !os.IsNotExist(err) {
			j.note(err.Error())
		}
	} else if j.hasProgress() {
		j.save()
	}
}

func (j *journal) save() {
	if j.path == "" {
		return
	}
	out, err := json.Marshal(j.state)
	if err == nil {
		err = statefile.Write(j.path, append(out, '\n'))
	}
	j.saved = time.Now()
	if err != nil {
		j.note(fmt.Sprintf("the progress can't be recorded (--state names another place): %v", err))
		j.path = ""
	}
}
