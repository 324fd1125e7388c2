package restoring

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/statefile"
)

const (
	// journalVersion is the version of the restore journal. The journal stores progress as a count of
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
	// Done is the number of leading records that have been restored, and that a resumed restore skips.
	Done  int64     `json:"done"`
	Order sendOrder `json:"order"`
	// PostponedRates lists the bucket types whose rate limit has yet to be set from the backup. Without
	// this list, a later run would mistake their current limit for the user's choice.
	PostponedRates []string `json:"postponed_rates,omitempty"`
	// PostponedQuotas is the same for quotas.
	PostponedQuotas []string `json:"postponed_quotas,omitempty"`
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
	case c.Resume:
		j.note("there is no record of an unfinished restore like this one: starting over, which does no harm")
	}
	return j
}

// advance records that n further records are done.
func (j *journal) advance(n int) {
	j.state.Done += int64(n)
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
	} else if j.state.Done > 0 {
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
