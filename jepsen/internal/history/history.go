// Package history records what the clients of a run saw, and when which faults were active.
//
// A history is stored as one line of JSON for each operation, in the order in which the operations
// ended. So if a run is killed, only the end of its history is missing.
package history

import (
	"time"

	"github.com/ringd/ringd/jepsen/internal/liveness"
)

// Outcome is what a client knows about its operation at the end.
type Outcome string

// The outcomes. A read without an answer has Failed, as it has no effect.
const (
	OK Outcome = "ok"
	// Failed: the operation has no effect and never will have one.
	Failed Outcome = "failed"
	// Unknown: the operation may have had an effect, or may have one at any later time.
	Unknown Outcome = "unknown"
)

// Op is one operation of one client. Times count from the start of the run.
type Op struct {
	ID     int    `json:"id"` // from 0, in the order in which operations began or were added
	Client int    `json:"client"`
	Member string `json:"member"` // the name of the member that was asked last
	Kind   string `json:"kind"`   // as its workload names it: put, get, delete
	Key    string `json:"key,omitempty"`
	// Write is set if the operation may change something. If it has no answer, it is Unknown and not
	// Failed.
	Write bool          `json:"write,omitempty"`
	Begin time.Duration `json:"begin"`
	End   time.Duration `json:"end"`

	// Value is the written value. A workload writes no value twice.
	Value string `json:"value,omitempty"`
	// Replaces are the values that the write replaces. The read that gave its context had found them.
	Replaces []string `json:"replaces,omitempty"`
	// Values are the values that were read, sorted. Several values of a key are siblings.
	Values []string `json:"values,omitempty"`
	// Version is the version of the strict key that was written or read, or 0.
	Version uint64 `json:"version,omitempty"`
	// Accesses are the parts of an operation that may concern several keys, in the order in which they take effect.
	Accesses []Access `json:"accesses,omitempty"`
	// Level is the request's consistency level, such as "r=2 pr=2".
	Level string `json:"level,omitempty"`
	// Request is the id of the write. All its attempts share it.
	Request string `json:"request,omitempty"`
	// Repeats counts the attempts that may have had an effect, beyond the first such. Only a write
	// that its client has repeated in this way may take effect more than once.
	Repeats int `json:"repeats,omitempty"`
	// IsRetried is set if the write is sent again until it has a definite answer, and the checker demands one.
	IsRetried bool `json:"retried,omitempty"`
	// Owners is the number of owners whose copies an inspection requested, whether or not they
	// answered.
	Owners int `json:"owners,omitempty"`
	// Final is set for operations after all faults were healed.
	Final bool `json:"final,omitempty"`

	Outcome  Outcome `json:"outcome"`
	Attempts int     `json:"attempts,omitempty"` // 0 means one attempt
	Error    string  `json:"error,omitempty"`
	// Failure is the error of the first attempt that has failed, even if a later one has succeeded.
	// A condition that does not hold is no failure.
	Failure string `json:"failure,omitempty"`
}

// Access is what an operation has done with one key.
type Access struct {
	Verb  string `json:"verb"` // as its workload names it
	Key   string `json:"key"`
	Value string `json:"value,omitempty"` // empty if the key has none
	// Version is the value's version, or 0 if the answer had none.
	Version uint64 `json:"version,omitempty"`
}

func (a Access) String() string { return a.Verb + " " + a.Key + " [" + a.Value + "]" }

// Fault is a fault, the members that it hit, and the time that it lasted.
type Fault struct {
	Name    string        `json:"name"`              // as the nemesis names it
	Members []string      `json:"members,omitempty"` // names
	Detail  string        `json:"detail,omitempty"`
	Begin   time.Duration `json:"begin"`
	End     time.Duration `json:"end"` // 0 if it lasted to the end of the run
	// Cut has the links between members that a network partition has broken, as names (from, to).
	Cut [][2]string `json:"cut,omitempty"`
}

// RemovedRunning begins the Detail of a Fault whose first member is removed from the cluster, but not stopped.
const RemovedRunning = "removed, and runs on"

// Anomaly is one breach of a property.
type Anomaly struct {
	Property string `json:"property"` // the checker's name for what was promised
	Key      string `json:"key,omitempty"`
	Ops      []int  `json:"ops,omitempty"` // ids of the operations that show it
	Text     string `json:"text"`
	// Cluster is set if the anomaly was seen in the state of the members. The history does not show it.
	Cluster bool `json:"cluster,omitempty"`
	// Undecided is set if the checker could not tell whether the property holds. The run then can't pass.
	Undecided bool `json:"undecided,omitempty"`
}

// History is everything that a checker sees of a run.
type History struct {
	Ops    []Op // by ID
	Faults []Fault
	// Outages are the times in which requests may fail.
	Outages liveness.Outages
}
