package site

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// linkedTypeID names one bucket type of a link.
type linkedTypeID struct {
	ClusterID, Type string
	// LostIn is the epoch of this site's last data loss. It is part of the id because a loss
	// invalidates the link's earlier progress.
	LostIn ring.Epoch `json:",omitzero"`
}

func linkedTypeIDOf(clusterState *state.State, link state.Link, bucketType string) linkedTypeID {
	return linkedTypeID{link.ClusterID, bucketType, clusterState.Histories[bucketType].LostIn}
}

// Traffic counts the keys and bytes that a member has replicated for one linked bucket type. Bytes
// are counted after compression.
type Traffic struct {
	Site, Type                                       string
	SentKeys, ReceivedKeys, SentBytes, ReceivedBytes uint64
}

func (t *Traffic) add(more Traffic) {
	t.SentKeys += more.SentKeys
	t.ReceivedKeys += more.ReceivedKeys
	t.SentBytes += more.SentBytes
	t.ReceivedBytes += more.ReceivedBytes
}

// statusEntry is one member's status of one linked bucket type. Members exchange entries as JSON.
type statusEntry struct {
	Subject linkedTypeID
	// Progress is the furthest replication progress found so far in the statuses collected from all
	// members.
	Progress state.LinkProgress
	Traffic  Traffic            `json:",omitzero"`
	Lines    []connectionStatus `json:",omitempty"`
	// Error is why the last connection closed or was refused, and ErrorAt is when. Error is cleared
	// when another connection opens at this member.
	Error   string    `json:",omitempty"`
	ErrorAt time.Time `json:",omitzero"`
	// Diverged is true if Error has replica.ReasonDiverged. It means nothing without an Error.
	Diverged bool         `json:",omitempty"`
	Faults   flowFailures `json:",omitzero"`
}

// statusTable holds a member's status of each linked bucket type. It is safe for concurrent use.
type statusTable struct {
	mu struct {
		sync.Mutex
		// entries excludes the open connections and their traffic, which statusTable.read adds.
		entries map[linkedTypeID]statusEntry
		lines   map[*connection]bool
	}
}

func newStatusTable() *statusTable {
	table := new(statusTable)
	table.mu.entries = make(map[linkedTypeID]statusEntry)
	table.mu.lines = make(map[*connection]bool)
	return table
}

// edit applies the given function to the entry for s, with the lock held.
func (table *statusTable) edit(s linkedTypeID, change func(*statusEntry)) {
	table.mu.Lock()
	defer table.mu.Unlock()
	e := table.mu.entries[s]
	e.Subject = s
	change(&e)
	table.mu.entries[s] = e
}

// open registers a connection. The returned function unregisters it.
func (table *statusTable) open(c *connection) (closed func()) {
	table.edit(c.subject(), func(e *statusEntry) {
		e.Error = ""
		table.mu.lines[c] = true
	})
	return func() {
		table.edit(c.subject(), func(e *statusEntry) {
			e.Traffic.add(c.traffic())
			e.Faults = e.Faults.after(c)
			delete(table.mu.lines, c)
		})
	}
}

// newestConnection returns the connection of a linked type that was opened last, or nil.
func (table *statusTable) newestConnection(s linkedTypeID) (newest *connection) {
	table.mu.Lock()
	defer table.mu.Unlock()
	for c := range table.mu.lines {
		if c.subject() == s && (newest == nil || c.opened.After(newest.opened)) {
			newest = c
		}
	}
	return newest
}

func (table *statusTable) setError(s linkedTypeID, err error) {
	table.edit(s, func(e *statusEntry) {
		e.Error = ""
		if err != nil {
			e.Error = printable(err.Error())
			e.ErrorAt = wallTime()
			e.Diverged = isDiverged(err)
		}
	})
}

// advance merges p into the recorded replication progress of a linked bucket type, and returns the
// result.
func (table *statusTable) advance(s linkedTypeID, p state.LinkProgress) state.LinkProgress {
	table.edit(s, func(e *statusEntry) {
		p = joinProgress(e.Progress, p)
		e.Progress = p
	})
	return p
}

// learn merges the progress and the failures that were collected from all members.
func (table *statusTable) learn(found statusEntry) {
	table.edit(found.Subject, func(e *statusEntry) {
		e.Progress = joinProgress(e.Progress, found.Progress)
		e.Faults = e.Faults.join(found.Faults)
	})
}

// keepOnly removes the entries of bucket types that are no longer linked in clusterState, and the
// entries that predate a data loss.
func (table *statusTable) keepOnly(clusterState *state.State) {
	table.mu.Lock()
	defer table.mu.Unlock()
	maps.DeleteFunc(table.mu.entries, func(s linkedTypeID, _ statusEntry) bool {
		link, _ := clusterState.LinkWith(s.ClusterID)
		return link.CheckHas(s.Type) != nil || s != linkedTypeIDOf(clusterState, link, s.Type)
	})
}

// read returns all entries, with their open connections.
func (table *statusTable) read() []statusEntry {
	table.mu.Lock()
	defer table.mu.Unlock()
	all := maps.Clone(table.mu.entries)
	for c := range table.mu.lines {
		e := all[c.subject()]
		e.Subject = c.subject()
		e.Lines = append(e.Lines, c.status())
		e.Traffic.add(c.traffic())
		all[e.Subject] = e
	}
	return slices.Collect(maps.Values(all))
}

// Traffic returns this member's traffic counters for each linked bucket type, in no particular
// order.
func (s *Service) Traffic() (all []Traffic) {
	clusterState := s.config.Cluster.State()
	for _, e := range s.statuses.read() {
		link, ok := clusterState.LinkWith(e.Subject.ClusterID)
		if ok && e.Subject == linkedTypeIDOf(clusterState, link, e.Subject.Type) {
			e.Traffic.Site, e.Traffic.Type = link.Site, e.Subject.Type
			all = append(all, e.Traffic)
		}
	}
	return all
}
