package main

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/internal/load"
)

// fakeStore is a linearizable store in memory, and its own client. Each call takes a millisecond of synctest's
// clock. Member 0 leads all keys.
type fakeStore struct {
	stores.Cluster
	ignoresVersions bool          // a bug: every compare-and-set succeeds
	dropsWrites     bool          // a bug: only the first write of a key changes its value
	election        time.Duration // how long calls fail after the leader has failed

	mu struct {
		sync.Mutex
		entries   map[string]stores.Entry
		writes    int
		downUntil time.Time
		away      int // how many members have failed and are not back
	}
}

// call waits for the time of a call, and then runs do under the lock, unless there is no leader.
func (s *fakeStore) call(do func() error) error {
	time.Sleep(time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().Before(s.mu.downUntil) {
		return errors.New("no leader")
	}
	return do()
}

func (s *fakeStore) Read(_ context.Context, key string) (e stores.Entry, err error) {
	err = s.call(func() error {
		e = s.mu.entries[key]
		return nil
	})
	return e, err
}

func (s *fakeStore) CompareAndSet(_ context.Context, key string, old stores.Version, value []byte) (next stores.Version, err error) {
	err = s.call(func() error {
		if s.mu.entries[key].Version != old && !s.ignoresVersions {
			return stores.ErrConflict
		}
		if s.mu.entries == nil {
			s.mu.entries = make(map[string]stores.Entry)
		}
		if s.dropsWrites && old != nil {
			value = s.mu.entries[key].Value
		}
		s.mu.writes++
		next = s.mu.writes
		s.mu.entries[key] = stores.Entry{Value: value, Version: next}
		return nil
	})
	return next, err
}

func (s *fakeStore) Signal(member int, signal syscall.Signal) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if signal == syscall.SIGCONT {
		s.mu.away--
		return nil
	}
	if s.mu.away++; member == 0 {
		s.mu.downUntil = time.Now().Add(s.election)
	}
	return nil
}

func (s *fakeStore) Roles(context.Context, string) (leader, follower int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.away != 0 {
		return 0, 0, errors.New("a member is still away")
	}
	return 0, 1, nil
}

func (s *fakeStore) Revive(_ context.Context, member int) error {
	return s.Signal(member, syscall.SIGCONT)
}
func (s *fakeStore) Connect(context.Context) (stores.StrictClient, error) { return s, nil }
func (s *fakeStore) Failure(err error) load.Failure                       { return load.Failure{Code: err.Error()} }
func (s *fakeStore) Close() error                                         { return nil }

// fakeRound runs one round in which all three columns are stores like the one that newStore returns.
func fakeRound(t *testing.T, newStore func() *fakeStore) (string, error) {
	c := strictConfig{rounds: 1, time: 100*time.Millisecond + time.Microsecond, workers: []int{2, 8}, contenders: 4, keys: 10, progress: io.Discard}
	var all []*strictStore
	for _, name := range []string{base, etcdName, etcdLeaderName} {
		s := newStore()
		all = append(all, &strictStore{name: name, connect: s.Connect})
	}
	return c.compareRates(t.Context(), all)
}

// wantRows checks that results has all rows, however wide its columns are.
func wantRows(t *testing.T, results string, rows ...string) {
	t.Helper()
	for _, row := range rows {
		if !strings.Contains(strings.Join(strings.Fields(results), " "), row) {
			t.Errorf("no %q in\n%s", row, results)
		}
	}
}

func TestStrictRates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		results, err := fakeRound(t, func() *fakeStore { return &fakeStore{} })
		if err != nil {
			t.Fatal(err)
		}
		wantRows(t, results,
			"| compare-and-set | 8 | 8,000, 1 ms |",
			"| first write | 2 | 2,000, 1 ms |",
			"| read | 8 | 8,000, 1 ms |",
			// Only one of the contenders succeeds with each pair of a read and a write.
			"| increment one key | 4 | 500, ",
		)
	})
}

func TestStrictFindsWrongAnswers(t *testing.T) {
	for want, newStore := range map[string]func() *fakeStore{
		"successful increments":       func() *fakeStore { return &fakeStore{ignoresVersions: true} },
		"the value of its last write": func() *fakeStore { return &fakeStore{dropsWrites: true} },
	} {
		synctest.Test(t, func(t *testing.T) {
			if _, err := fakeRound(t, newStore); !errors.Is(err, errWrong) || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want a wrong answer with %q", err, want)
			}
		})
	}
}

// An outage is measured in full, also if it lasts longer than --fault-time.
func TestStrictFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := strictConfig{repetitions: 2, faultTime: time.Second, progress: io.Discard}
		all, err := c.faults(t.Context(), map[string]stores.StrictCluster{
			base: &fakeStore{election: 295 * time.Millisecond}, etcdName: &fakeStore{election: 1495 * time.Millisecond},
		})
		if err != nil {
			t.Fatal(err)
		}
		wantRows(t, c.faultsResults(all),
			"| SIGKILL | the leader | 300 | 1,500 |", "| SIGKILL | a follower | 10 | 10 |",
			"| SIGSTOP | the leader | 300 | 1,500 |", "| SIGSTOP | a follower | 10 | 10 |",
		)
	})
}

func TestStrictWrongFlags(t *testing.T) {
	for _, args := range [][]string{
		{"--tables", "rate"},
		{"--rounds", "0"},
		{"--time", "1ms"},
		{"--workers", "0"},
		{"--keys", "255"},
		{"--contenders", "0"},
		{"--repetitions", "0"},
		{"--fault-time", "0"},
		{"--ringd", "missing"},
	} {
		cmd := strictCommand()
		cmd.SetArgs(args)
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		if err := cmd.Execute(); err == nil || !strings.HasPrefix(err.Error(), args[0]) {
			t.Errorf("%q: %v, want an error that names the flag", args, err)
		}
	}
}
