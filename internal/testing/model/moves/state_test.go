package moves_test

// The members. A and D are the old and the new owner of the slot. X and Y own the other two slots. If the number of
// replicas is raised, D and then E get new slots.
const (
	memberA uint8 = iota
	memberD
	memberX
	memberY
	memberE
	members
)

const others = set(1<<memberX | 1<<memberY)

// rules are the protections that can be taken out one at a time.
type rules struct {
	fence               bool // the old owner stops serving before the last comparison
	fenceDurable        bool // the fence outlasts a restart
	fenceKept           bool // the fence stays until the log has decided
	fenceOfLost         bool // an owner that lost its store counts as fenced
	closing             bool // the two vnodes are compared after the fence
	wholeOnly           bool // an owner that lost data hands nothing over
	complete            bool // the new owner gets CompleteMove before the end of the move is proposed
	completeDurable     bool // the new owner answers CompleteMove only after a sync
	completeNumber      bool // the new owner refuses a CompleteMove of another move
	completeIncarnation bool // the new owner refuses a CompleteMove of another incarnation
	statusCheck         bool // an owner serves only if its status says that it has taken the slot
	arrivalNumber       bool // the status has to name the same move as the ring
	logNumber           bool // the log refuses a move that is not under way
	beginNumber         bool // the new owner refuses to begin a move that is not under way
	addSeenIncarnation  bool // a vnode refuses an AddSeen of another incarnation
	drop                bool // the new owner first drops its object and forgets the writes that it has seen
	dropSeen            bool // the new owner first forgets the writes that it has seen
	ringKnown           bool // the new owner serves only once its own ring gives it the slot
	epochCheck          bool // the other owners refuse messages of older rings
	epochDurable        bool // the other owners remember their ring after a restart
	informed            bool // a rebuilt owner takes writes only once the other owners know of the rebuild
	sources             bool // a rebuilt owner answers reads only once it has the data of enough other owners
	catchUp             bool // the owner of a fourth or fifth slot gets the data of the other owners too
}

var allRules = rules{
	true, true, true, true, true, true, true, true, true, true, true, true,
	true, true, true, true, true, true, true, true, true, true, true,
}

// disk is the stored state of a vnode.
type disk struct {
	object     object
	seen       set
	status     statusIndex
	incomplete bool
}

// member is the state of one member. A crash does not change its view, because a member saves the cluster state
// before it acts on it.
type member struct {
	mem, dur    disk  // the current state, and the state at the last sync
	taken       set   // writes taken and not yet acknowledged
	view        uint8 // the entry of the log that it knows
	incarnation uint8
	sources     set // the owners that this member was compared with since it became incomplete
	informed    set // the owners that are known to refuse rings from before the rebuild
}

func (m *member) synced() bool { return m.mem == m.dur }

// entries is the greatest length of the log.
const entries = 6

// write is a client's write. Its object goes to the owners in the ring of its epoch.
type write struct {
	epoch   uint8 // 0: not begun
	by      uint8 // the coordinator
	over    bool  // the coordinator has restarted, so further acknowledgements are lost
	object  object
	pending set // members that it is on its way to
	acks    set
}

// pendingRead is a client's read of a majority, after the first answer.
type pendingRead struct {
	epoch  uint8 // 0: none
	from   set
	must   set // the writes that were acknowledged before the read began
	object object
	seen   set
}

// state is one state of the model. It has no pointers, so it can be copied and used as a map key.
type state struct {
	m        [members]member
	w        [writes]write
	log      [entries]entry
	n        uint8 // the length of the log
	proposed set   // moves whose proposal is under way
	op       op
	late     message
	read     pendingRead
	crashes  uint8 // how many more crashes may happen
	wipes    uint8
}

func (s *state) append(e entry) { s.log[s.n] = e; s.n++ }

// sync makes a member's state durable, and acknowledges the writes that the member has taken.
func (s *state) sync(m uint8) {
	v := &s.m[m]
	v.dur = v.mem
	for w := range uint8(writes) {
		if v.taken.has(w) && !s.w[w].over {
			s.w[w].acks |= of(m)
		}
	}
	v.taken = 0
}

func (s *state) receive(m uint8, o object) {
	d := &s.m[m].mem
	d.object = received[d.object.index()][d.seen][o.index()]
}
