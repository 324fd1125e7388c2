package cluster

import (
	"bytes"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/internal/base/event"
)

// rewrite replaces the content of a file.
func rewrite(t *testing.T, path string, change func([]byte) []byte) {
	t.Helper()
	check(t, os.WriteFile(path, change(must(os.ReadFile(path))), 0o600))
}

// flipAfter returns a function that flips the lowest bit of the last byte of each match.
func flipAfter(pattern string) func([]byte) []byte {
	return func(content []byte) []byte {
		content = bytes.Clone(content)
		for _, at := range regexp.MustCompile(pattern).FindAllIndex(content, -1) {
			content[at[1]-1] ^= 1
		}
		return content
	}
}

var flipSeed = flipAfter(`"seed":\d+`)

// fileFaults harm a file. The last argument is an earlier content of it.
var fileFaults = map[string]func(t *testing.T, path string, older []byte){
	"bit": func(t *testing.T, path string, _ []byte) {
		rewrite(t, path, flipAfter(`"(seed|count|starts|term|Suffrage)": ?\d+|"cluster_id": ".`))
	},
	"zeros": func(t *testing.T, path string, _ []byte) {
		rewrite(t, path, func(b []byte) []byte { clear(b[len(b)/16:]); return b })
	},
	"truncated": func(t *testing.T, path string, _ []byte) {
		rewrite(t, path, func(b []byte) []byte { return b[:len(b)/8] })
	},
	"removed": func(t *testing.T, path string, _ []byte) { check(t, os.Remove(path)) },
	"older":   func(t *testing.T, path string, older []byte) { check(t, os.WriteFile(path, older, 0o600)) },
	"unreadable": func(t *testing.T, path string, _ []byte) {
		check(t, errors.Join(os.Remove(path), os.Symlink(t.TempDir(), path)))
	},
}

// eventLog records what a member logs.
type eventLog struct {
	mu   sync.Mutex
	text []byte
}

func (l *eventLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, line...)
	return len(line), nil
}

func (l *eventLog) has(words string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return bytes.Contains(l.text, []byte(words))
}

func (l *eventLog) hasDamage() bool {
	return l.has(event.FileDamaged.Text) || l.has(event.RaftLogDamaged.Text)
}

func (l *eventLog) attach(c *Config) { c.Logger = slog.New(slog.NewTextHandler(l, nil)) }

// converge makes a change, and checks that all members then vote, and serve and compute the same state.
func converge(t *testing.T, hosts []*host, change string) {
	t.Helper()
	for _, h := range hosts {
		h.started()
	}
	version := agree(t, hosts, change)
	for _, h := range hosts {
		h.follows(version)
		h.await("it votes, and has the state of the others", func() bool {
			want := contentHash(hosts[0].node.State())
			return !h.node.LogLost() && contentHash(h.node.State()) == want && contentHash(h.node.consensus.logged.Load()) == want
		})
	}
}

func (h *host) takeSnapshot() { check(h.t, h.node.consensus.raft.Load().Raft().Snapshot().Error()) }

// TestFaultInEachFile harms one file of one member of three. The member must report the fault and recover,
// or refuse to start and name the file.
func TestFaultInEachFile(t *testing.T) {
	t.Parallel()
	for pattern, c := range map[string]struct{ refused, harmless string }{
		"identity.json":              {refused: "bit zeros truncated removed unreadable", harmless: "older"},
		"starts.json":                {refused: "removed older unreadable"},
		"state.json":                 {},
		"peers.json":                 {harmless: "removed older"},
		"progress.json":              {harmless: "bit zeros truncated removed older unreadable"},
		"raft/log.db":                {refused: "unreadable"},
		"raft/snapshots/*/meta.json": {},
		"raft/snapshots/*/state.bin": {},
	} {
		t.Run(filepath.Base(pattern), func(t *testing.T) {
			t.Parallel()
			hosts := newCluster(t, newFakeNet(), 3)
			h := hosts[0]
			newest := func() string {
				if all := h.snapshots(); len(all) > 0 {
					return h.dir.Path(strings.Replace(pattern, "*", all[0].ID, 1))
				}
				return h.dir.Path(pattern)
			}
			converge(t, hosts, "first")
			h.takeSnapshot()
			older := must(os.ReadFile(newest()))
			h.stop()
			h.start()
			converge(t, hosts, "second")
			for _, fault := range slices.Sorted(maps.Keys(fileFaults)) {
				if strings.Contains(pattern, "*") {
					h.takeSnapshot()
				}
				path := newest()
				h.await("the file is there", func() bool { _, err := os.ReadFile(path); return err == nil })
				h.stop()
				good := must(os.ReadFile(path))
				fileFaults[fault](t, path, older)
				var log eventLog
				if strings.Contains(c.refused, fault) {
					mustSay(t, h.try(begin), filepath.Base(path), "start")
					check(t, errors.Join(os.RemoveAll(path), os.WriteFile(path, good, 0o600)))
				}
				h.start(begin, log.attach)
				wantEqual(t, fault+": damage is reported", log.hasDamage(), !strings.Contains(c.refused+c.harmless, fault))
				converge(t, hosts, fault)
				if pattern == datadir.ProgressFile && fault == "unreadable" {
					check(t, errors.Join(os.Remove(path), os.WriteFile(path, good, 0o600)))
				}
			}
		})
	}
}

// TestIdentityFromBeforeTheCluster checks that an old identity does not create a new cluster over the data.
func TestIdentityFromBeforeTheCluster(t *testing.T) {
	t.Parallel()
	h := newHost(t, newFakeNet(), "m")
	check(t, h.prepare(begin))
	path := h.dir.Path(datadir.IdentityFile)
	older := must(os.ReadFile(path))
	check(t, h.node.Start(within(t)))
	h.started()
	h.stop()
	check(t, os.WriteFile(path, older, 0o600))
	mustSay(t, h.try(begin), path, "ringctl replace")
}

// TestLostStateFile checks both sources of a lost state: the member's own log, and the other members.
func TestLostStateFile(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 3)
	converge(t, hosts, "first")
	h, want := hosts[2], contentHash(hosts[2].node.State())
	h.stop()
	h.net.setCut(h.addr, true)
	check(t, os.Remove(h.dir.Path(datadir.StateFile)))
	h.start()
	wantEqual(t, "state from the log", contentHash(h.node.State()), want)
	h.stop()
	h.net.setCut(h.addr, false)
	check(t, errors.Join(os.Remove(h.dir.Path(datadir.StateFile)), os.RemoveAll(h.dir.Path(datadir.RaftDir))))
	h.start()
	converge(t, hosts, "second")
}

// TestAllStatesAreLost checks that members which have only their logs come back, even without the name of that log.
func TestAllStatesAreLost(t *testing.T) {
	t.Parallel()
	hosts := allOwned(t, newFakeNet(), 3)
	recovered := must(hosts[0].node.beginGeneration(hosts[0].node.State(), nil))
	for _, h := range hosts {
		mustFollow(t, h, recovered)
		voting(h, 3)
	}
	converge(t, hosts, "first")
	for _, h := range hosts {
		h.stop()
		// Without the addresses of its peers, a member does not wait for them.
		for _, name := range []string{datadir.StateFile, datadir.ProgressFile, datadir.PeersFile} {
			check(t, os.RemoveAll(h.dir.Path(name)))
		}
	}
	for _, h := range hosts {
		h.start()
	}
	converge(t, hosts, "second")
}

// TestLostStateDoesNotGoBack checks that a member waits for a state that is as new as the one that it has lost.
func TestLostStateDoesNotGoBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := idleHost(t)
		old := h.node.State()
		last := after(old, create("b"))
		h.adopt(last)
		h.stop()
		check(t, os.Remove(h.dir.Path(datadir.StateFile)))
		check(t, h.prepare(joining("m1:1")))
		h.net.play("m1:1", leads(old))
		mustSay(t, h.node.starts.returnToCluster(t.Context()), datadir.StateFile, "start the others")
		h.net.play("m1:1", leads(old), disconnects, leads(last))
		check(t, h.node.starts.returnToCluster(t.Context()))
		wantEqual(t, "version", h.node.State().Version, last.Version)
	})
}
