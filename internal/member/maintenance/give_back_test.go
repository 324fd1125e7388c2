package maintenance

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
)

// watchedStore calls beforeGet before each Get, also of its snapshots. An error of beforeGet fails the Get.
type watchedStore struct {
	Storage
	beforeGet func() error
}

func (s watchedStore) Get(key []byte) ([]byte, error) { return getAfter(s.beforeGet, s.Storage, key) }

func (s watchedStore) Snapshot() (storage.Snapshot, error) {
	snapshot, err := s.Storage.Snapshot()
	return watchedSnapshot{snapshot, s.beforeGet}, err
}

type watchedSnapshot struct {
	storage.Snapshot
	beforeGet func() error
}

func (s watchedSnapshot) Get(key []byte) ([]byte, error) {
	return getAfter(s.beforeGet, s.Snapshot, key)
}

func getAfter(before func() error, from storage.Reader, key []byte) ([]byte, error) {
	if err := before(); err != nil {
		return nil, err
	}
	return from.Get(key)
}

// storeLargeValue stores a version of k whose value is stored separately from its object.
func storeLargeValue(t *testing.T, mr *Runner, k replica.Key, version uint64) {
	p := mr.node.State().Partition(k)
	items := []replica.Item{{Key: k, Object: versionOf(version, 100_000)}}
	op := handoff.NewSalvage(p, 0, mr.self, mr.self, items, handoff.Sending{Throttle: mr.throttle})
	equal(t, "failure of the write", mr.transfers.run(t.Context(), p, op), nil)
}

// giveBackLargeValue stores a large value, and gives its partition back.
// The function beforeRead is called before that value is read.
func giveBackLargeValue(t *testing.T, beforeRead func(replace func()) error) (log string, _ error) {
	mr := newLoneKeeper(t, unchanged)
	var lines strings.Builder
	mr.log = slog.New(slog.NewTextHandler(&lines, nil))
	clusterState := mr.node.State()
	k := key("large")
	p := clusterState.Partition(k)
	storeLargeValue(t, mr, k, 1)
	reads := 0
	mr.store = watchedStore{mr.store, func() error {
		reads++
		return beforeRead(func() { storeLargeValue(t, mr, k, 2) })
	}}

	err := mr.giveBack(t.Context(), upkeep.GiveBack{Partition: p, Owner: mr.self, Types: clusterState.BucketTypes})
	equal(t, "reads of the value", reads, 1)
	return lines.String(), err
}

func TestGiveBackSendsAnObjectThatIsWrittenMeanwhile(t *testing.T) {
	log, err := giveBackLargeValue(t, func(replace func()) error {
		replace()
		return nil
	})
	must(t, err)
	equal(t, "log", log, "")
}

// If the action succeeded, the member would delete the value.
func TestGiveBackFailsIfTheDiskDoesNotReturnAValue(t *testing.T) {
	_, err := giveBackLargeValue(t, func(func()) error { return errDisk })
	if !errors.Is(err, errDisk) {
		t.Errorf("got %v, want %v", err, errDisk)
	}
}

func TestGiveBackSkipsACorruptValue(t *testing.T) {
	for _, corruption := range []error{storage.ErrCorrupt, storage.ErrKey, causal.ErrChecksum, causal.ErrMalformed} {
		log, err := giveBackLargeValue(t, func(func()) error { return corruption })
		must(t, err)
		if !strings.Contains(log, "are damaged") {
			t.Errorf("the log does not report %v: %q", corruption, log)
		}
	}
}

// unreadableStore has snapshots whose scans end with errDisk.
type unreadableStore struct {
	Storage
	openSnapshots int
}

func (s *unreadableStore) Snapshot() (storage.Snapshot, error) {
	snapshot, err := s.Storage.Snapshot()
	s.openSnapshots++
	return unreadableSnapshot{snapshot, s}, err
}

type unreadableSnapshot struct {
	storage.Snapshot
	store *unreadableStore
}

func (unreadableSnapshot) Scan(_, _ []byte, _ func(key, value []byte) bool) error { return errDisk }

func (s unreadableSnapshot) Close() error {
	s.store.openSnapshots--
	return s.Snapshot.Close()
}

// If the action succeeded, the member would delete the objects that it has not read. A snapshot that
// stayed open would keep deleted data on the disk.
func TestGiveBackFailsIfAScanFails(t *testing.T) {
	mr := newLoneKeeper(t, unchanged)
	store := &unreadableStore{Storage: mr.store}
	mr.store = store
	err := mr.giveBack(t.Context(), upkeep.GiveBack{Partition: 3, Owner: mr.self})
	if !errors.Is(err, errDisk) {
		t.Errorf("got %v, want %v", err, errDisk)
	}
	equal(t, "open snapshots", store.openSnapshots, 0)
}
