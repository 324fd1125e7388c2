package causal

// Actor identifies a writer in dots and version vectors. It is a random number, which a vnode
// replaces whenever it can't be sure of the highest counter that it has used. The zero value is not
// a valid actor.
type Actor uint64

// Dot names one write by its actor and the number that the actor gave it. An actor numbers its
// writes from 1, with one counter for all keys.
type Dot struct {
	Actor   Actor
	Counter uint64
}

// Entry is one actor's part of a Vector.
type Entry struct {
	Actor   Actor
	Counter uint64
}

// Vector is a version vector. It has, for each actor, the highest counter that is covered. A nil
// Vector covers nothing.
//
// Invariant: it is sorted by actor, and has no actor twice and no zero counter.
type Vector []Entry

// RequestID names one client request. All retries of the request have the same id. Zero means no
// id. The id of an exactly-once request begins with the time at which the id was generated, like a
// UUID of version 7: the first 6 bytes are Unix milliseconds.
type RequestID [16]byte

// Meta is one entry of the user metadata of a sibling.
type Meta struct{ Key, Value string }

// Sibling is one value of an object that no later write has replaced.
type Sibling struct {
	Dot         Dot
	Tombstone   bool
	Value       []byte // nil if Apart is set; a CRDT's tombstone may store here what it removed
	Apart       bool   // the value is stored in a separate record, keyed by Dot
	ValueSize   int    // the size of the value in bytes, even if it is stored separately
	ContentType string
	Meta        []Meta // sorted by key, no key twice
	Time        HLC    // by the coordinator's clock
	Expiry      int64  // Unix milliseconds; 0 means never
	Request     RequestID
	// The field Once marks an exactly-once write. The object remembers its request id even after the
	// sibling is replaced: see Object.Spent.
	Once bool
	// State is the Paxos metadata of a strict key, and nil for other keys: see register.go.
	State *State
}

// Object is everything that one replica knows of a key. An Object without context and siblings
// stands for a key that was never written.
//
// Invariant: siblings are sorted by dot, no dot comes twice, and Context covers each of them.
type Object struct {
	Context  Vector
	Siblings []Sibling
	// Spent lists the ids of exactly-once writes that have been overwritten, so that their
	// duplicates are dropped too. For example, a retry may have left a sibling on the other side of
	// a network partition. An id is removed once this object has merged every attempt of the
	// request, and no further attempt can be applied. A later id of the same series of requests proves
	// both: see series.go.
	//
	// Invariant: the ids are sorted and unique, and none belongs to a current sibling. If Context
	// covers the write that replaced an exactly-once sibling, the list contains that sibling's request
	// id, unless Context also covers all attempts of the request.
	Spent []RequestID
}

// HLC is the timestamp of a hybrid logical clock (Kulkarni et al., 2014). The upper 48 bits are Unix
// milliseconds, and the lower 16 are a logical counter.
type HLC uint64
