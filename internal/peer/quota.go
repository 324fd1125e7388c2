package peer

import "sync/atomic"

// queuesPerPeer is the number of send queues for one peer: three for small, large and background
// requests, and two for the answers on its two connections.
const queuesPerPeer = 5

// sendQueueQuota counts the bytes that wait to be sent to one peer, and keeps those of all peers
// within Config.QueueBytesTotal.
//
// A quarter of that total is reserved, and divided evenly among all queues, so that small messages
// get through however many peers are stuck. The rest is a shared pool. Each peer may take two thirds
// of what the others have left: of 90 MiB, one stuck peer gets 60, and the next gets 20.
type sendQueueQuota struct {
	t     *Transport
	bytes atomic.Int64
}

// admits reports whether a message of the given size may be added to a queue. The first argument is
// the number of bytes already in that queue. A single message may exceed the peer's quota, so an
// empty queue accepts any size until the pool shared by all peers is exhausted.
func (q *sendQueueQuota) admits(waiting, size int) bool {
	reserved := q.t.config.QueueBytesTotal / 4
	if int64(waiting+size)*queuesPerPeer*max(q.t.peers.Load(), 1) <= reserved {
		return true
	}
	free := q.t.config.QueueBytesTotal - reserved - q.t.queued.Load()
	return q.bytes.Load()+int64(size) <= 2*(free-int64(size)) || (waiting == 0 && free > 0)
}

// add adjusts the count of queued bytes. The argument is negative when bytes leave a queue.
func (q *sendQueueQuota) add(bytes int) {
	if bytes != 0 {
		q.bytes.Add(int64(bytes))
		q.t.queued.Add(int64(bytes))
	}
}
