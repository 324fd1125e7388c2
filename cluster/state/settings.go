package state

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/ringd/ringd/replica"
)

// Settings apply to all members. The size limits apply only to requests of clients, not to messages between
// members.
type Settings struct {
	// KeyBytesMax limits the length of a new key and of its bucket's name. Both are stored in every record.
	KeyBytesMax int `json:"key_bytes_max"`
	// ValueBytesMax limits a value. Larger values belong in a file store.
	ValueBytesMax int `json:"value_bytes_max"`
	// MetadataBytesMax limits the combined size of a value's metadata and content type. Both are read
	// whenever replicas are compared.
	MetadataBytesMax int `json:"metadata_bytes_max"`
	// SiblingsMax limits the siblings of a key. More siblings mean that clients write without reading first.
	SiblingsMax int `json:"siblings_max"`
	// ObjectBytesMax limits the values of all siblings of a key together.
	ObjectBytesMax int `json:"object_bytes_max"`
	// BatchMax and BatchBytesMax limit a batch of requests.
	BatchMax      int `json:"batch_max"`
	BatchBytesMax int `json:"batch_bytes_max"`
	// ReadAfter is how long a read waits for an owner before it asks another one. The default is
	// far above the latency of a healthy owner, and too short for a person to notice.
	ReadAfter time.Duration `json:"read_after"`
	// SloppyAfter is how long a write waits for an owner before a fallback gets a hint for it. The
	// default is far above the time that a healthy disk takes for an fsync.
	SloppyAfter time.Duration `json:"sloppy_after"`
	// HintBytesMax limits the hints that one member keeps. The default is enough for hours of
	// writes to a member that is down. With 0, members keep no hints.
	HintBytesMax int64 `json:"hint_bytes_max"`
	// HintEvery is how often a member that keeps hints checks whether their owners are back. It also
	// delivers hints as soon as it notices that an owner is back.
	HintEvery time.Duration `json:"hint_every"`
	// AntiEntropyEvery is how often two owners of a partition run an anti-entropy session. If nothing
	// differs, a session costs a few small messages. With 0, no sessions are scheduled.
	AntiEntropyEvery time.Duration `json:"anti_entropy_every"`
	// TransferRate is how many bytes per second one member sends for repairs, hints and moves. The
	// default is about half of what a disk or a gigabit network carries.
	TransferRate int64 `json:"transfer_rate"`
	// TransferConcurrency is how many transfers and anti-entropy sessions one member runs at a
	// time. The default is enough to keep them from waiting for each other, and leaves most of the
	// vnodes' time to clients.
	TransferConcurrency int `json:"transfer_concurrency"`
	// DiskReserveBytes is the free space below which a member refuses writes, so that the store can go on
	// compacting. Below half of it, the member refuses deletions, too.
	DiskReserveBytes int64 `json:"disk_reserve_bytes"`
	// OnceWindow is how long a request with exactly-once delivery may be retried. The default covers a
	// client that crashes and restarts, and a temporary network partition.
	OnceWindow time.Duration `json:"once_window"`
	// OnceIDsMax limits how many ids of exactly-once requests a key keeps in its record.
	// OnceRecordsMax is the same limit for a counter, which keeps each id in a separate record.
	OnceIDsMax     int `json:"once_ids_max"`
	OnceRecordsMax int `json:"once_records_max"`
	// Elastic lets members join (--auto-commit) and leave (--drain) by themselves. Without it,
	// replica slots move only after an operator has seen the plan.
	Elastic bool `json:"elastic,omitempty"`
	// VersionFloor is below every version that a strict key gets from now on. A restore raises it,
	// so that new fencing tokens are higher than those issued by the cluster that was backed up.
	VersionFloor int64 `json:"version_floor,omitempty"`
	// BackupEvery is the time between the starts of two backups, if a member has a backup
	// destination. With 0, none is scheduled.
	BackupEvery time.Duration `json:"backup_every"`
	// BackupFullEvery is the maximum age of the last full backup: after that, the next backup is a full
	// backup. With 0, the age is ignored.
	BackupFullEvery time.Duration `json:"backup_full_every"`
	// BackupKeep is the retention period of backups. Backups that are not needed to cover it are
	// removed. With 0, none is removed.
	BackupKeep time.Duration `json:"backup_keep"`
	// BackupWholeTransactions lets a backup delay transactions, so that it contains each
	// transaction completely or not at all.
	BackupWholeTransactions bool `json:"backup_whole_transactions"`
	// ScrubEvery is how often each member reads all that it stores, to find corruption. With 0, no scrub is scheduled.
	ScrubEvery time.Duration `json:"scrub_every"`
	// PurgeEvery is how often each member removes old values from its files. With 0, no purge is scheduled.
	PurgeEvery time.Duration `json:"purge_every"`
}

// DefaultSettings returns the settings of a new cluster.
func DefaultSettings() Settings {
	return Settings{
		KeyBytesMax: 1 << 10, ValueBytesMax: 1 << 20, MetadataBytesMax: 8 << 10, SiblingsMax: 100,
		ObjectBytesMax: 16 << 20, BatchMax: 1000, BatchBytesMax: 16 << 20, ReadAfter: 250 * time.Millisecond,
		SloppyAfter: 500 * time.Millisecond, HintBytesMax: 8 << 30, HintEvery: 10 * time.Second,
		AntiEntropyEvery: time.Minute, TransferRate: 64 << 20, TransferConcurrency: 8, DiskReserveBytes: 512 << 20,
		OnceWindow: 2 * time.Hour, OnceIDsMax: 1000, OnceRecordsMax: 1_000_000,
		BackupEvery: time.Hour, BackupFullEvery: 24 * time.Hour, BackupKeep: 14 * 24 * time.Hour,
		BackupWholeTransactions: true, ScrubEvery: 7 * 24 * time.Hour, PurgeEvery: 7 * 24 * time.Hour,
	}
}

const (
	// TransferConcurrencyMax is the highest TransferConcurrency.
	TransferConcurrencyMax = 128
	// antiEntropyEveryMin is the lowest AntiEntropyEvery. With a shorter interval, members would do
	// little besides anti-entropy.
	antiEntropyEveryMin = time.Second
	// scrubEveryMin is the lowest ScrubEvery. Members check once a second whether a scrub is due.
	scrubEveryMin = time.Second
	// purgeEveryMin is the lowest PurgeEvery, for the same reason.
	purgeEveryMin = time.Second
	// onceWindowMin is the lowest OnceWindow. It is longer than a request and one retry with the
	// default timeout.
	onceWindowMin = 10 * time.Second
)

// Validate returns an error of KindInvalid that names the invalid setting.
func (s Settings) Validate() error {
	for _, limit := range []struct {
		name string
		n    int
	}{
		{"key_bytes_max", s.KeyBytesMax},
		{"value_bytes_max", s.ValueBytesMax},
		{"metadata_bytes_max", s.MetadataBytesMax},
		{"siblings_max", s.SiblingsMax},
		{"object_bytes_max", s.ObjectBytesMax},
		{"batch_max", s.BatchMax},
		{"batch_bytes_max", s.BatchBytesMax},
		{"transfer_concurrency", s.TransferConcurrency},
		{"once_ids_max", s.OnceIDsMax},
		{"once_records_max", s.OnceRecordsMax},
	} {
		if limit.n < 1 {
			return replica.Invalid(limit.name, "is %d: use 1 or more", limit.n)
		}
	}
	switch {
	case s.TransferConcurrency > TransferConcurrencyMax:
		return replica.Invalid("transfer_concurrency", "is %d: use 1 to %d",
			s.TransferConcurrency, TransferConcurrencyMax)
	case s.TransferRate < 64<<10:
		return replica.Invalid("transfer_rate", "is %d bytes per second: use 65536 or more", s.TransferRate)
	case s.HintBytesMax < 0:
		return replica.Invalid("hint_bytes_max", "is %d: use 0 or more", s.HintBytesMax)
	case s.DiskReserveBytes < 0:
		return replica.Invalid("disk_reserve_bytes", "is %d: use 0 or more", s.DiskReserveBytes)
	case s.VersionFloor < 0 || s.VersionFloor > VersionFloorMax:
		return replica.Invalid("version_floor", "is %d: use 0 to %d", s.VersionFloor, int64(VersionFloorMax))
	case s.ScrubEvery != 0 && s.ScrubEvery < scrubEveryMin:
		return replica.Invalid("scrub_every", "is %v: use 0 for never, or %v or more", s.ScrubEvery, scrubEveryMin)
	case s.PurgeEvery != 0 && s.PurgeEvery < purgeEveryMin:
		return replica.Invalid("purge_every", "is %v: use 0 for never, or %v or more", s.PurgeEvery, purgeEveryMin)
	case s.OnceWindow < onceWindowMin:
		return replica.Invalid("once_window", "is %v: use %v or more", s.OnceWindow, onceWindowMin)
	case s.AntiEntropyEvery != 0 && s.AntiEntropyEvery < antiEntropyEveryMin:
		return replica.Invalid("anti_entropy_every", "is %v: use 0 for never, or %v or more",
			s.AntiEntropyEvery, antiEntropyEveryMin)
	}
	for _, wait := range []struct {
		name string
		d    time.Duration
	}{{"read_after", s.ReadAfter}, {"sloppy_after", s.SloppyAfter}, {"hint_every", s.HintEvery}} {
		if wait.d < time.Millisecond {
			return replica.Invalid(wait.name, "is %v: use a millisecond or more", wait.d)
		}
	}
	return s.validateBackups()
}

// Upper bounds of the size settings.
const (
	// answerBytesMax is roughly the maximum size of one response to a client: a value with its metadata and
	// its key, or the answers of a batch.
	answerBytesMax = 31 << 20
	// objectBytesMax is the highest ObjectBytesMax. A message between members can carry many times that,
	// because several sides of a network partition may each have grown a key to the limit.
	objectBytesMax = 64 << 20
)

// CheckSizes returns an error of KindInvalid if s would let clients store more than a message can
// carry. It skips the check if all size limits are the same as before, because the first release
// accepted any sizes, and a cluster may still have them. For the same reason, Validate does not
// include this check.
func (s Settings) CheckSizes(before Settings) error {
	sizes := func(s Settings) [6]int {
		return [...]int{
			s.KeyBytesMax, s.ValueBytesMax, s.MetadataBytesMax, s.SiblingsMax, s.ObjectBytesMax, s.BatchBytesMax,
		}
	}
	switch {
	case sizes(s) == sizes(before):
		return nil
	case s.ValueBytesMax > answerBytesMax-s.MetadataBytesMax-2*s.KeyBytesMax:
		return replica.Invalid("value_bytes_max",
			"is %d: value_bytes_max + metadata_bytes_max + 2*key_bytes_max must be at most %d, which is what one message carries",
			s.ValueBytesMax, answerBytesMax)
	case s.BatchBytesMax > answerBytesMax:
		return replica.Invalid("batch_bytes_max", "is %d: use at most %d, which is what one message carries",
			s.BatchBytesMax, answerBytesMax)
	case s.ObjectBytesMax > objectBytesMax:
		return replica.Invalid("object_bytes_max", "is %d: use at most %d", s.ObjectBytesMax, objectBytesMax)
	case s.SiblingsMax > objectBytesMax/s.MetadataBytesMax:
		return replica.Invalid("siblings_max",
			"is %d: with values' metadata of up to %d bytes each (metadata_bytes_max), use at most %d",
			s.SiblingsMax, s.MetadataBytesMax, objectBytesMax/s.MetadataBytesMax)
	}
	return nil
}

func (s Settings) changesScrub() bool { return s.ScrubEvery != DefaultSettings().ScrubEvery }

func (s Settings) changesPurge() bool { return s.PurgeEvery != DefaultSettings().PurgeEvery }

// checkAllKnow returns an error of KindPrecondition if some member's release can't read the settings.
func (s *State) checkAllKnow(settings Settings) error {
	if !settings.changesPurge() {
		return nil
	}
	return s.checkAllHave(CapabilityPurges, "without purge_every")
}

// MarshalJSON leaves out the three settings of exactly-once delivery if they all have their
// defaults, and likewise those of backups, scrubs and purges. Releases without these settings can then
// read the rest.
func (s Settings) MarshalJSON() ([]byte, error) {
	type plain Settings
	out := struct {
		plain
		// These fields hide the fields of the same names in the embedded struct.
		OnceWindow      *time.Duration `json:"once_window,omitempty"`
		OnceIDsMax      *int           `json:"once_ids_max,omitempty"`
		OnceRecordsMax  *int           `json:"once_records_max,omitempty"`
		BackupEvery     *time.Duration `json:"backup_every,omitempty"`
		BackupFullEvery *time.Duration `json:"backup_full_every,omitempty"`
		BackupKeep      *time.Duration `json:"backup_keep,omitempty"`
		ScrubEvery      *time.Duration `json:"scrub_every,omitempty"`
		PurgeEvery      *time.Duration `json:"purge_every,omitempty"`

		BackupWholeTransactions *bool `json:"backup_whole_transactions,omitempty"`
	}{plain: plain(s)}
	d := DefaultSettings()
	if s.OnceWindow != d.OnceWindow || s.OnceIDsMax != d.OnceIDsMax || s.OnceRecordsMax != d.OnceRecordsMax {
		out.OnceWindow = &s.OnceWindow
		out.OnceIDsMax = &s.OnceIDsMax
		out.OnceRecordsMax = &s.OnceRecordsMax
	}
	if s.changesBackups() {
		out.BackupEvery = &s.BackupEvery
		out.BackupFullEvery = &s.BackupFullEvery
		out.BackupKeep = &s.BackupKeep
	}
	if !s.BackupWholeTransactions {
		out.BackupWholeTransactions = new(false)
	}
	if s.changesScrub() {
		out.ScrubEvery = &s.ScrubEvery
	}
	if s.changesPurge() {
		out.PurgeEvery = &s.PurgeEvery
	}
	return json.Marshal(out)
}

// UnmarshalJSON reads what MarshalJSON wrote. Settings that are left out have their defaults.
func (s *Settings) UnmarshalJSON(src []byte) error {
	type plain Settings
	known := plain(DefaultSettings())
	d := json.NewDecoder(bytes.NewReader(src))
	d.DisallowUnknownFields()
	if err := d.Decode(&known); err != nil {
		return err
	}
	*s = Settings(known)
	return nil
}

// updateSettings replaces the settings. If the first argument is not nil, the update is refused
// unless the current settings equal it. raisedAt is Command.WindowRaisedAt.
func (s *State) updateSettings(were *Settings, to Settings, raisedAt int64) error {
	if err := to.Validate(); err != nil {
		return err
	}
	if err := s.checkAllKnow(to); err != nil {
		return err
	}
	if were != nil && *were != s.Settings {
		return replica.Errorf(replica.KindAborted, "the settings have been changed since they were read: review them and try again")
	}
	window := s.Settings.OnceWindow
	s.Settings = to
	s.HadPurgeEvery = s.HadPurgeEvery || to.changesPurge()
	if to.OnceWindow > window {
		return s.recordWindowRaise(window, raisedAt)
	}
	return nil
}
