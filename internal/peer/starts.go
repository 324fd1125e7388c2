package peer

import (
	"cmp"
	"fmt"
	"sync"

	"github.com/ringd/ringd/ring"
)

// openStream is an open stream. It is ended when its peer turns out to have restarted.
type openStream interface{ end(error) }

// peerRestartTracker remembers the highest start count that each member has reported. When a member
// restarts, the tracker ends the streams of that member's earlier processes. It has an entry for
// every member that was ever connected.
type peerRestartTracker struct {
	agreed  func(ring.MemberID) uint64         // the start counts in the cluster state; see Config.AgreedStarts
	resolve func(ring.MemberID) (string, bool) // see Config.Resolve
	mu      struct {
		sync.Mutex
		last map[ring.MemberID]uint64
		// met holds the process that has last answered at each member's address.
		met map[ring.MemberID]addressedProcess
		// streams holds the open streams to and from each member, with the member's hello.
		streams map[ring.MemberID]map[openStream]hello
	}
}

// addressedProcess is the random id of a member's process, with the address at which it was reached.
type addressedProcess struct {
	addr    string
	process uint64
}

func (s *peerRestartTracker) init(config *Config) {
	s.agreed = config.AgreedStarts
	s.resolve = config.Resolve
	s.mu.met = make(map[ring.MemberID]addressedProcess)
	s.mu.last = make(map[ring.MemberID]uint64)
	s.mu.streams = make(map[ring.MemberID]map[openStream]hello)
}

// checkLocked returns an error if a member's start count is below the highest count seen so far, or
// the count in the cluster state.
func (s *peerRestartTracker) checkLocked(id ring.MemberID, count, agreed uint64) error {
	if last := s.mu.last[id]; count < last {
		return refuse("member %v reports start %d, but start %d was seen already: its data directory is an older copy, or an older process still runs; stop it, keep the directory, and see docs/cluster.md#if-a-copy-has-taken-over", id, count, last)
	}
	if count < agreed {
		// This is not an ErrRefused, because it may be temporary: a member can be the last to learn that
		// its own start was recorded.
		return fmt.Errorf("member %v has an outdated count of its process starts: it reports start %d, but start %d is recorded in the cluster state: it has not learned the new count yet, or its data directory is an older copy", id, count, agreed)
	}
	return nil
}

// meet records that the sender of h has answered at its member's address. Call it before admit.
func (s *peerRestartTracker) meet(h hello) {
	addr, _ := s.resolve(h.member)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.met[h.member] = addressedProcess{addr: addr, process: h.process}
}

// checkNoCopyLocked returns an error while another process than the sender of h is connected at addr,
// the address of h's member. The sender may be a copy that would displace its running original. If that
// process has vanished, and its host has rebooted, the heartbeat that is sent here ends its session.
func (s *peerRestartTracker) checkNoCopyLocked(h hello, addr string) error {
	met := s.mu.met[h.member]
	if h.process == 0 || met.process == 0 || met.process == h.process || met.addr != addr {
		return nil
	}
	for stream, other := range s.mu.streams[h.member] {
		open, isSession := stream.(*session)
		if !isSession || other.process != met.process {
			continue
		}
		if open.direct {
			open.writer.beat()
		}
		return refuseForNow("another process of member %v is still connected at %s", h.member, addr)
	}
	return nil
}

// admit checks and records the start count in a peer's hello, and registers the stream. Until
// s.leave unregisters it, the stream is closed if another process of the same member reports a
// higher count.
func (s *peerRestartTracker) admit(h hello, stream openStream) error {
	id, count := h.member, h.start
	agreed := s.agreed(id)
	addr, _ := s.resolve(id)
	s.mu.Lock()
	if err := cmp.Or(s.checkLocked(id, count, agreed), s.checkNoCopyLocked(h, addr)); err != nil {
		s.mu.Unlock()
		return err
	}
	if s.mu.streams[id] == nil {
		s.mu.streams[id] = make(map[openStream]hello)
	}
	s.mu.streams[id][stream] = h
	older := s.sawLocked(h)
	s.mu.Unlock()
	endOlder(older, id, count)
	return nil
}

func (s *peerRestartTracker) leave(id ring.MemberID, stream openStream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.streams[id], stream)
	if len(s.mu.streams[id]) == 0 {
		delete(s.mu.streams, id)
	}
}

// sawLocked records how many times a member has started, and returns the streams of its earlier
// processes, which the caller must close.
//
// A lower count alone does not prove an earlier process, because a process accepts connections
// before raft records its start. So streams with h's process id stay open, with their requests in
// flight.
func (s *peerRestartTracker) sawLocked(h hello) []openStream {
	if h.start <= s.mu.last[h.member] {
		return nil
	}
	s.mu.last[h.member] = h.start
	var older []openStream
	for stream, earlier := range s.mu.streams[h.member] {
		isSameProcess := h.process != 0 && earlier.process == h.process
		if earlier.start < h.start && !isSameProcess {
			older = append(older, stream)
		}
	}
	return older
}

func endOlder(older []openStream, id ring.MemberID, count uint64) {
	for _, stream := range older {
		stream.end(refuseForNow("member %v has begun its start %d since", id, count))
	}
}

// LastStart returns the highest start count that a member has reported, or 0. The cluster state may have a
// higher one that the member has not learned yet.
func (t *Transport) LastStart(id ring.MemberID) uint64 {
	t.starts.mu.Lock()
	defer t.starts.mu.Unlock()
	return t.starts.mu.last[id]
}
