package keyset

import (
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/replica"
)

// A Step is an atomic operation on one [Keyset] of Redis keys. Step.Kind says which fields are used.
type Step struct {
	Kind        StepKind
	Commands    [][]string
	Watches     []WatchedKey
	Transaction replica.Transaction
	Names       []string
	Entries     []Entry // sorted by name
	Others      []replica.Lock
	KeepFor     time.Duration
	// From is paged.Compactor.From.
	From int
	// TakesJobs is set if Entries was produced by commands that only take jobs from a queue, such as
	// LMOVE (see [OnlyTakeJobs]). The write is then allowed on a nearly full disk. The field must not
	// be set until all members support pages.
	TakesJobs bool
}

// A WatchedKey holds a key and its Entry.Stamp at the time of WATCH. EXEC aborts if the stamp has
// changed.
type WatchedKey struct {
	Key   command.Key
	Stamp uint64
}

// StepKind says what a step does.
type StepKind uint8

// The kinds of steps. Their numeric values are part of the wire format.
const (
	StepRun     StepKind = iota // executes Commands, unless one of Watches has changed
	StepWatch                   // returns the current Entry.Stamp of each key in Step.Names, for WATCH
	StepAdd                     // writes Step.Entries, skipping keys that already exist
	StepReplace                 // writes Step.Entries, and deletes the other keys in the sorted Step.Names (all, if that is empty)

	// The following steps are part of Step.Transaction. One keyset, called the primary, records whether
	// the transaction committed.
	StepLock     // locks Names, and returns their entries
	StepLockMore // like StepLock, but the transaction must already hold a lock here; renews its lease
	StepStage    // stores Step.Entries with the lock, as uncommitted writes
	StepCommit   // at the primary keyset: commits, writes Entries, and records that the keysets in Others must finish
	StepDecide   // at the primary keyset: returns Done if the transaction committed, and otherwise aborts it
	StepFinish   // applies the transaction's staged writes, and releases its locks
	StepRelease  // releases the transaction's locks without writing
	StepForget   // removes the commit record from the transaction's primary keyset

	StepKeep // forces a write of the keyset, protects its pages for KeepFor, and removes the expired keys among Names
	// StepCompact replaces stale pages of the key in Names, or of the shelf if that is empty. It needs
	// state.CapabilityPurges.
	StepCompact
	kinds
)

// stepOverhead is the approximate encoded size of a step, excluding its strings.
const stepOverhead = 32

// Size returns the approximate encoded size of the step, in bytes.
func (s *Step) Size() int {
	size := stepOverhead + SizeOf(s.Entries) + sizeOfTexts(s.Names)
	for _, args := range s.Commands {
		size += sizeOfTexts(args)
	}
	for _, w := range s.Watches {
		size += entryOverhead + len(w.Key.Name)
	}
	for _, other := range s.Others {
		size += len(other.Key.Key)
	}
	return size
}

func sizeOfTexts(texts []string) (size int) {
	for _, text := range texts {
		size += 1 + len(text)
	}
	return size
}

// A Result says how a step has ended.
type Result struct {
	Outcome Outcome
	Replies []resp.Reply // one for each command
	Entries []Entry
	// Holder is the transaction that blocks the step.
	Holder replica.Transaction
}

// An Outcome is the status code of an executed step. The step took effect only if its outcome is
// Done or Unread.
type Outcome uint8

// The outcomes of a step. Their numeric values are part of the stored format.
const (
	Done    Outcome = iota
	Unread          // the locks were acquired, but the entries are too large to return: the sender must read them
	Aborted         // a watched key has changed, or the transaction has lost its locks
	Locked          // a key is locked by another transaction
	// Overdue means that a key is locked by a transaction whose lease has expired. It is handled like
	// Locked.
	Overdue
	Postponed // the batch hit its size or time limit: the sender must resend the step in its next batch
	Returned  // the sender has to execute the commands itself, as a transaction
	TooLarge  // the keyset would outgrow a limit: see Result.Err
	Equal     // a restore changed nothing, because the keyset already holds identical entries
	Kept      // a restore changed nothing, because all its keys exist, some with other contents

	// Result.Err converts the following outcomes to errors.
	DiskFull  // the step would add data, and the disks are full
	Unloaded  // the pages that the step needs could not be read
	OverQuota // the step would add data, and a quota is used up; only clusters with quotas use it
	outcomes
)

// IsBlocked reports whether the step has to wait for Result.Holder.
func (o Outcome) IsBlocked() bool { return o == Locked || o == Overdue }
