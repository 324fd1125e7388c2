package changelog_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/changelog"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/parttest"
	"github.com/ringd/ringd/vnode/internal/view"
)

// open returns the logs of v, and the log of its bucket type. It switches the feed on if necessary.
func open(v *parttest.Vnode, bytesMax int) (*changelog.Logs, *changelog.Log) {
	return openAmong(v, bytesMax, 0)
}

// openAmong is like open, at a vnode with so many keys.
func openAmong(v *parttest.Vnode, bytesMax int, keys int64) (*changelog.Logs, *changelog.Log) {
	if !v.View.Types["t"].Feed.IsOn() {
		v.View.Types["t"] = view.BucketType{Class: parttest.Class, Feed: replica.Feed{ID: 1, Retention: time.Hour}}
	}
	logs := changelog.New(v.View, v.Batch, v.History, bytesMax, func() int64 { return keys })
	l, err := logs.Current("t")
	if v.Must(err); l == nil {
		l = logs.Begin("t")
	}
	return logs, l
}

// change writes one key for each letter of names, in a step of its own.
func change(v *parttest.Vnode, l *changelog.Log, names string) {
	for _, name := range strings.Split(names, "") {
		v.Put(name, "v")
		l.Append(parttest.Key(name))
		v.Commit()
	}
}

func present(v *parttest.Vnode, l *changelog.Log) replica.Position {
	answer, err := l.ReadFeed(replica.Changes{Type: "t", Now: true}, 1)
	v.Must(err)
	return answer.Next
}

// follow returns the keys that a reader is told until its pass ends.
func follow(v *parttest.Vnode, l *changelog.Log, from replica.Position) (keys string) {
	for range 100 {
		answer, err := l.ReadFeed(replica.Changes{Type: "t", From: from}, 1)
		v.Must(err)
		for _, k := range answer.Keys {
			keys += k.Key
		}
		if from = answer.Next; !from.Pass.IsUnderWay() {
			break
		}
	}
	return keys
}

func TestReaderGetsTheChangesSinceItsPosition(t *testing.T) {
	v := parttest.New(t)
	_, l := open(v, 1<<20)
	change(v, l, "xy")
	at := present(v, l)
	change(v, l, "fedcba")
	v.Equal("keys", follow(v, l, at), "fedcba")
	v.Restart()
	_, l = open(v, 1<<20)
	v.Equal("keys after a crash", follow(v, l, at), "fedcba")
}

func TestReaderBehindAFullLogGetsAllObjects(t *testing.T) {
	v := parttest.New(t)
	_, l := open(v, 0) // each entry begins a segment
	change(v, l, "z")
	at := present(v, l)
	change(v, l, "qponmlkjihgfedcba")
	v.Equal("keys", follow(v, l, at), "abcdefghijklmnopqz")
}

func TestSiteIsToldThatItsEntriesAreGone(t *testing.T) {
	for name, remove := range map[string]func(*parttest.Vnode, *changelog.Logs){
		"nothing": func(v *parttest.Vnode, logs *changelog.Logs) { v.Must(logs.Trim()) },
		"dropped": func(_ *parttest.Vnode, logs *changelog.Logs) { logs.DropAll() },
		"trimmed": func(v *parttest.Vnode, logs *changelog.Logs) {
			v.View.TimeReached = v.View.TimeReached.Add(3 * time.Hour)
			v.Must(logs.Trim())
		},
		"new feed": func(v *parttest.Vnode, _ *changelog.Logs) {
			v.View.Types["t"] = view.BucketType{Class: parttest.Class, Feed: replica.Feed{ID: 2, Retention: time.Hour}}
		},
	} {
		v := parttest.New(t)
		logs, l := open(v, 1<<20)
		told := v.History.Seen()
		change(v, l, "a")
		remove(v, logs)
		_, l = open(v, 1<<20)
		answer, err := l.Export(changelog.ExportRequest{Told: told, IsWanted: func(replica.Key) bool { return false }})
		v.Must(err)
		v.Equal(name+": the log is too short", answer.LogTooShort, name != "nothing")
	}
}

func TestReadersCatchUpWithALogThatWasEmptiedBeforeACrash(t *testing.T) {
	v := parttest.New(t)
	logs, l := open(v, 1<<20)
	for _, name := range []string{"a", "b"} { // writes that other vnodes have coordinated
		l.Append(parttest.Key(name))
		v.Commit()
	}
	v.View.TimeReached = v.View.TimeReached.Add(3 * time.Hour)
	v.Must(logs.Trim())
	v.Commit()
	v.Restart()
	_, l = open(v, 1<<20)
	answer, err := l.Export(changelog.ExportRequest{Told: v.History.Seen()})
	v.Must(err)
	v.Equal("the log is too short for a site that has all writes", answer.LogTooShort, false)
	at := present(v, l)
	change(v, l, "dc")
	v.Equal("a feed's keys, which a scan would have sorted", follow(v, l, at), "dc")
}

// A member can run on a cluster state from before the feed, as after a recovery.
func TestLogOfAnUnknownFeedDoesNotCoverLostWrites(t *testing.T) {
	v := parttest.New(t)
	logs, l := open(v, 1<<20)
	change(v, l, "a")
	lost := v.History.Seen()
	v.View.Types["t"] = view.BucketType{Class: parttest.Class}
	logs.DropAll()
	v.History.Forget(history.Owner)
	v.Commit()
	v.Restart()
	open(v, 1<<20)
	v.Equal("the lost write counts as merged", v.History.Seen().Dominates(lost), false)
}

// The log tells keys in the order of their changes, and a scan in the order of their names.
func TestLogGrowsWithTheKeys(t *testing.T) {
	const changes = "tsrqponmlkjihgfedcba"
	for keys, want := range map[int64]string{20: "abcdefghijklmnopqrst", 1000: changes} {
		v := parttest.New(t)
		_, l := openAmong(v, 512, keys)
		at := present(v, l)
		change(v, l, changes)
		v.Equal("keys", follow(v, l, at), want)
	}
}

// Trim finds the stored logs by itself, and reads nothing for the feeds that have none.
func TestTrimCostsOnlyStoredLogs(t *testing.T) {
	v := parttest.New(t)
	_, l := open(v, 1<<20)
	change(v, l, "a")
	v.Restart()
	feed := v.View.Types["t"]
	for i := range 1000 {
		v.View.Types[strconv.Itoa(i)] = feed
	}
	feed.Feed.Retention = 0
	v.View.Types["t"] = feed
	allocations := testing.AllocsPerRun(1, func() {
		v.Must(changelog.New(v.View, v.Batch, v.History, 1<<20, func() int64 { return 0 }).Trim())
	})
	v.Equal("fewer allocations than feeds", allocations < 1000, true)
	hasLog, err := v.Batch.HasAny(storage.ChangeLogsRange(uint32(v.Batch.ID)))
	v.Must(err)
	v.Equal("the feed that is off has a log", hasLog, false)
}
