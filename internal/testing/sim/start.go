package sim

import (
	"fmt"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/storage/simstore"
)

// diskCopy is a member's directory and store as they were at the end of a process.
type diskCopy struct {
	dir   state.StartRecord
	disk  *simstore.Store
	state *state.State
}

// wireVersion is a version of the protocol between members that has all capabilities.
const wireVersion = 1000

// startWithin is how long a member waits for its start to be agreed on before it
// serves with new actors.
const startWithin = 500 * time.Millisecond

// start begins a new process on the member's disk. state.StartRecord decides whether the member may run.
func (m *member) start() {
	if m.up || m.out || m.dead {
		return
	}
	m.up, m.booting = true, true
	m.incarnation++
	m.pausedUntil = time.Time{}
	m.executors = nil
	m.detector = liveness.Detector{}
	m.queues = new(transactionQueues)
	m.heardStarts = make(map[*member]uint64)
	m.peerStatuses = make(map[*member]peerStatus)
	m.w.log("%s starts, %d starts before", m.name, m.dir.Count)
	if !m.recoverJournals() {
		m.crash()
		m.w.restart(m)
		return
	}
	m.later(m.w.upTo(5*time.Millisecond), func() {
		if !m.askPeers() {
			return
		}
		m.commitStart(new(state.Start))
		m.later(startWithin, func() {
			if m.booting {
				m.reach("start not agreed on in time")
				m.serve(false)
			}
		})
	})
}

// askPeers compares the directory with the member's own state and with the states of all reachable
// members. It returns false if the member is refused.
func (m *member) askPeers() bool {
	states := []*state.State{m.state}
	for _, other := range m.w.members {
		if other != m && other.up && m.w.net.connected(m, other) {
			states = append(states, other.state)
		}
	}
	for _, s := range states {
		var err error
		m.dir, err = m.dir.Learn(s.Members[m.id].Starts, s.Members[m.id].Nonce)
		if err != nil {
			m.refuse()
			return false
		}
	}
	return true
}

// refuse ends a member whose directory is older than its last start.
func (m *member) refuse() {
	m.w.log("%s is refused: its directory is older than its last start", m.name)
	if !m.restored {
		m.w.check.violate("%s is refused, and its directory was not restored", m.name)
	}
	m.reach("restored disk refused")
	m.up, m.dead = false, true
}

// commitStart proposes starts until the log has counted the start of this process. The member then serves.
func (m *member) commitStart(start *state.Start) {
	record, done := start.Next(m.dir, func() string { return fmt.Sprintf("%016x", m.w.rng.Uint64()) })
	if done {
		if m.booting {
			m.serve(true)
		}
		return
	}
	m.dir = record
	c := state.StartMember{
		ID:           m.id,
		Before:       record.Count,
		Nonce:        record.Nonce,
		GRPC:         m.name,
		Weight:       1,
		WireVersion:  wireVersion,
		Capabilities: state.ReleaseCapabilities,
	}
	m.w.raft.propose(m, state.Command{StartMember: &c}, func(result error) {
		var err error
		m.dir, err = record.AfterProposal(result)
		switch {
		case err != nil && m.w.raft.state.IsOut(m.id):
			m.out, m.up = true, false
		case err != nil:
			m.refuse()
		case m.dir.Pending():
			m.later(m.w.upTo(200*time.Millisecond), func() {
				if m.askPeers() {
					m.commitStart(start)
				}
			})
		default:
			m.commitStart(start)
		}
	})
}
