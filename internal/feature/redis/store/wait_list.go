package store

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

const (
	// noticeWithin is the timeout for messages between members about blocked clients. If a wake-up goes
	// to a frozen member, other clients wait this long for the element.
	noticeWithin = time.Second
	// interestTTL is how long an owner remembers another member's blocked clients, unless that member
	// reports them again.
	interestTTL = 3 * renewEvery
)

// waitLists tracks the clients, at any member, that are blocked on keys that this member owns.
type waitLists struct {
	// hasAny is set while mu.byKeyset may have entries. It lets writes skip the mutex when no client is
	// blocked.
	hasAny atomic.Bool
	mu     struct {
		sync.Mutex
		byKeyset map[keyset.ID]map[command.WaitCondition]*waitList
	}
}

// A waitList holds the members whose clients are blocked on one condition. waitLists.mu guards it.
type waitList struct {
	id        keyset.ID
	condition command.WaitCondition
	byMember  map[ring.MemberID]*remoteWaiters
	// supply is how many blocked clients the key could serve after the latest batches were executed.
	// The runs field counts those executions.
	supply, runs int
	// countedIn is the version of the stored keyset from which the field supply was computed. It
	// is valid only if isCounted is set.
	countedIn causal.Ballot
	isCounted bool
	// woken is the number of clients for which wake-ups were sent but not yet acknowledged.
	woken int
}

// remoteWaiters holds the waiters that one member last reported, minus those woken since.
type remoteWaiters struct {
	keyset.BlockedClients
	expiresAt time.Time
}

// notify sends n to a member, which may be this one. It does not block. The callback done is called
// once, and must not block either.
func (s *Store) notify(to ring.MemberID, n keyset.WaiterNotice, done func(answer keyset.WaiterNotice, err error)) {
	n.From = s.member.ID()
	if to == n.From {
		s.handleNotice(n, func(answer keyset.WaiterNotice) { done(answer, nil) })
		return
	}
	s.member.Forward(to, replica.RedisBatch{
		Body: n.Encode(),
	}, clock.Now().Add(noticeWithin), func(m replica.RedisAnswer, err error) {
		if err != nil {
			done(keyset.WaiterNotice{}, err)
			return
		}
		done(keyset.DecodeNotice(m.Body))
	})
}

// receiveNotice decodes and handles a message from another member about blocked clients.
func (s *Store) receiveNotice(encoded []byte, reply func(replica.RedisAnswer, error)) {
	n, err := keyset.DecodeNotice(encoded)
	if err != nil {
		reply(replica.RedisAnswer{}, err)
		return
	}
	s.handleNotice(n, func(answer keyset.WaiterNotice) { reply(replica.RedisAnswer{Body: answer.Encode()}, nil) })
}

func (s *Store) handleNotice(n keyset.WaiterNotice, answer func(keyset.WaiterNotice)) {
	if n.Wakes > 0 {
		s.wake(n.Interests[0].Want, n.Wakes, answer)
		return
	}
	for _, in := range n.Interests {
		s.updateWaitList(keyset.Of(in.Want.Key), in.Want, func(list *waitList) { list.update(n.From, in) })
	}
	answer(keyset.WaiterNotice{})
}

// updateWaitList applies change to the wait list for condition, under the lock. It then wakes as
// many blocked clients as the key can now serve.
func (s *Store) updateWaitList(id keyset.ID, condition command.WaitCondition, change func(*waitList)) {
	lists := &s.waitLists
	lists.mu.Lock()
	if !lists.hasAny.Swap(true) {
		lists.mu.byKeyset = make(map[keyset.ID]map[command.WaitCondition]*waitList)
		time.AfterFunc(interestTTL, lists.expire)
	}
	if lists.mu.byKeyset[id] == nil {
		lists.mu.byKeyset[id] = make(map[command.WaitCondition]*waitList)
	}
	list := lists.mu.byKeyset[id][condition]
	if list == nil {
		list = &waitList{id: id, condition: condition, byMember: make(map[ring.MemberID]*remoteWaiters)}
		lists.mu.byKeyset[id][condition] = list
	}
	change(list)
	counts, runs := list.assignWakeUps(), list.runs
	lists.dropIfIdleLocked(list)
	lists.mu.Unlock()

	for member, count := range counts {
		notice := keyset.WaiterNotice{Interests: []keyset.BlockedClients{{Want: condition}}, Wakes: count}
		s.notify(member, notice, func(answer keyset.WaiterNotice, err error) {
			s.updateWaitList(id, condition, func(list *waitList) {
				list.woken -= count
				if err != nil || len(answer.Interests) != 1 {
					delete(list.byMember, member)
					return
				}
				list.update(member, answer.Interests[0])
				if answer.FoundNothing && list.runs == runs { // the key was emptied through another owner
					list.supply, list.isCounted = 0, false
				}
			})
		})
	}
}

// update records member's report of its blocked clients, unless a newer report has already arrived.
func (list *waitList) update(member ring.MemberID, in keyset.BlockedClients) {
	switch known := list.byMember[member]; {
	case known != nil && known.Serial > in.Serial:
	case len(in.Arrivals) == 0:
		delete(list.byMember, member)
	default:
		list.byMember[member] = &remoteWaiters{in, clock.Now().Add(interestTTL)}
	}
}

// assignWakeUps assigns the key's unclaimed elements to the longest-waiting clients. It returns how
// many clients each member must wake.
func (list *waitList) assignWakeUps() map[ring.MemberID]int {
	if list.woken >= list.supply {
		return nil
	}
	counts := make(map[ring.MemberID]int)
	for ; list.woken < list.supply; list.woken++ {
		var first *remoteWaiters
		var at ring.MemberID
		for member, p := range list.byMember {
			if len(p.Arrivals) > 0 && (first == nil || p.Arrivals[0] < first.Arrivals[0]) {
				first, at = p, member
			}
		}
		if first == nil {
			break
		}
		first.Arrivals = first.Arrivals[1:]
		counts[at]++
	}
	surplus := list.supply - list.woken
	for member := range counts { // these members may have more waiters than they reported
		counts[member] += surplus / len(counts)
		list.woken += surplus / len(counts)
	}
	return counts
}

func (lists *waitLists) dropIfIdleLocked(list *waitList) {
	if len(list.byMember) > 0 || list.woken > 0 {
		return
	}
	delete(lists.mu.byKeyset[list.id], list.condition)
	if len(lists.mu.byKeyset[list.id]) == 0 {
		delete(lists.mu.byKeyset, list.id)
	}
}

// expire removes the members that have not reported their blocked clients within interestTTL. It
// reschedules itself while any wait lists remain.
func (lists *waitLists) expire() {
	lists.mu.Lock()
	defer lists.mu.Unlock()
	now := clock.Now()
	for _, inKeyset := range lists.mu.byKeyset {
		for _, list := range inKeyset {
			maps.DeleteFunc(list.byMember, func(_ ring.MemberID, p *remoteWaiters) bool {
				return !now.Before(p.expiresAt)
			})
			lists.dropIfIdleLocked(list)
		}
	}
	lists.hasAny.Store(len(lists.mu.byKeyset) > 0)
	if lists.hasAny.Load() {
		time.AfterFunc(interestTTL, lists.expire)
	}
}

// A keysetChange is a keyset on which batches were executed, with its versions before and after them.
type keysetChange struct {
	id            keyset.ID
	keyset        *keyset.Keyset
	before, after causal.Ballot
}

// conditionsToCount returns the wait conditions of blocked clients that must be reevaluated after
// batches were executed. For keys known to be unchanged, it marks the cached result as valid for
// the keyset's new version.
func (s *Store) conditionsToCount(c keysetChange) (conditions []command.WaitCondition) {
	lists := &s.waitLists
	if !lists.hasAny.Load() {
		return nil
	}
	isEdited := c.keyset.Edits()
	lists.mu.Lock()
	defer lists.mu.Unlock()
	for condition, list := range lists.mu.byKeyset[c.id] {
		list.isCounted = list.isCounted && list.countedIn == c.before && !isEdited(condition.Name)
		if list.isCounted {
			list.countedIn = c.after
			list.runs++
		} else {
			conditions = append(conditions, condition)
		}
	}
	return conditions
}

// afterWaking schedules job on the event loop once the current batches have finished. If they
// succeeded, it first wakes the blocked clients that the keyset can now serve. Any write that fills
// a key thus wakes clients, with no code in the individual commands.
func (r *keysetRunner) afterWaking(failure error, job func()) {
	change := keysetChange{id: r.id, keyset: r.keyset, before: r.before, after: r.last.version()}
	var conditions []command.WaitCondition
	if failure == nil {
		conditions = r.conditionsToCount(change)
	}
	if len(conditions) == 0 {
		r.loop.do(job)
		return
	}
	r.spawn(func() {
		defer r.loop.do(job)
		r.pages.until = clock.Now().Add(loadFor)
		r.recount(change, conditions)
	})
}

// recount evaluates the result of conditionsToCount, and wakes clients. It may block to load pages.
func (s *Store) recount(c keysetChange, conditions []command.WaitCondition) {
	if len(conditions) == 0 {
		return
	}
	world, err := s.world()
	if err != nil {
		return
	}
	for _, condition := range conditions {
		// A key with an uncommitted write counts as empty here. It is reevaluated after the next batch.
		supply, err := supplyIn(c.id, c.keyset, world, condition)
		s.updateWaitList(c.id, condition, func(list *waitList) {
			list.supply = supply
			list.runs++
			list.countedIn = c.after
			list.isCounted = err == nil
		})
	}
}
