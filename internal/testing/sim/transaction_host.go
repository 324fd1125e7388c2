package sim

import (
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/internal/testing/sim/blocking"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// postWithin bounds a write whose result nobody waits for.
const postWithin = 5 * time.Second

// transactionHost is a member as one request sees it. It implements strict.QueueingMember.
type transactionHost struct {
	m        *member
	process  *blocking.Process
	deadline time.Time
	// ahead is the member's clock skew, which makes it abort live transactions.
	ahead time.Duration
	// hasEnded is true once the request has its result, or its member has died.
	hasEnded bool
	// hasLeft is true once the caller has gone.
	hasLeft bool
	queues  *transactionQueues
}

// block runs do as a coroutine, and passes its result to done unless the member dies.
func (m *member) block(deadline time.Time, done func(quorum.Result), do func(*transactionHost) (quorum.Result, error)) {
	h := &transactionHost{m: m, process: blocking.NewProcess(nil), deadline: deadline, queues: m.queues}
	if m.w.chance(15) {
		h.ahead = m.w.upTo(3 * txn.Lease)
	}
	h.process.Go(func() {
		r, err := do(h)
		if err != nil {
			r = quorum.Result{Err: replica.AsError(err)}
		}
		if !h.hasEnded {
			h.hasEnded = true
			done(r)
		}
	})
	h.endWith(m.incarnation)
}

// endWith unwinds the coroutine some time after its member's process has ended.
func (h *transactionHost) endWith(incarnation int) {
	if !h.hasEnded && h.m.alive(incarnation) {
		h.m.w.after(time.Second, func() { h.endWith(incarnation) })
		return
	}
	h.hasEnded = true
	h.process.End()
}

// settleTransactions carries out an upkeep.Settle.
func (m *member) settleTransactions(keys []replica.Key, done func(*replica.Error)) {
	m.reach("transaction: swept")
	m.block(m.w.now.Add(answerWithin), func(r quorum.Result) {
		done(r.Err)
	}, func(h *transactionHost) (quorum.Result, error) {
		if isTidy, _ := m.waiter.Tidy(strict.HostAt(h), keys); !isTidy {
			return quorum.Result{}, txn.ErrBusy
		}
		return quorum.Result{}, nil
	})
}

// pastIntents returns the function that ends a plain read of a strict key.
func (m *member) pastIntents(k replica.Key, deadline time.Time, done func(quorum.Result)) func(quorum.Result) {
	return func(r quorum.Result) {
		if !r.Object.IsUnsettled() {
			done(r)
			return
		}
		m.block(deadline, done, func(h *transactionHost) (quorum.Result, error) {
			resolved, err := strict.Resolve(h, k, r, 0)
			staged := r.Object.State().State.Staged
			if err == nil && staged != nil && resolved.Object.Live() &&
				resolved.Object.State().Request == staged.Request {
				m.reach("transaction: staged value read")
			}
			return resolved, err
		})
	}
}

// behindLocks returns the function that ends a plain write of a strict key.
func (m *member) behindLocks(w replica.Write, deadline time.Time, done func(quorum.Result)) func(quorum.Result) {
	return func(r quorum.Result) {
		if r.Err == nil || replica.ReasonOf(r.Err) != replica.ReasonKeyLocked || r.Err.MaybeApplied {
			done(r)
			return
		}
		m.reach("transaction: plain write that waited")
		m.block(deadline, done, func(h *transactionHost) (quorum.Result, error) { return strict.WriteBehindLock(h, w) })
	}
}

func (h *transactionHost) Now() time.Time { return h.m.w.now }

func (h *transactionHost) TimeReached() time.Time { return h.Now().Add(h.ahead) }

func (h *transactionHost) Random() uint64 { return h.m.w.rng.Uint64() }

func (h *transactionHost) Pause(d time.Duration) bool {
	return h.deadline.Sub(h.Now()) > d && !h.hasLeft && h.process.Await(func(done func()) { h.m.later(d, done) })
}

func (h *transactionHost) Write(writes []replica.Write) []quorum.Result {
	return h.runConcurrently(len(writes), func(i int, done func(quorum.Result)) {
		h.m.write(writes[i], h.deadline, false, func(r quorum.Result) {
			if step := writes[i].Step; step != nil && r.Step != nil {
				h.observe(step, r.Step.Outcome)
			}
			done(r)
		})
	})
}

// observe counts the outcome of a step. After some commits, a client asks for a key that may not be finished yet.
func (h *transactionHost) observe(step *replica.Step, outcome replica.Outcome) {
	w := h.m.w
	kind := step.Kind
	isAborted := outcome == replica.OutcomeAborted
	switch {
	case len(step.Others) > 0 && w.chance(30):
		k := w.strictKey(step.Others[0].Key)
		w.newStrictClient().work(func() *strictKey { return k }, time.Millisecond, w.now.Add(20*time.Millisecond))
	case kind == replica.StepDecide && isAborted:
		h.m.reach("transaction: aborted by another request")
	case kind == replica.StepFinish && isAborted:
		h.m.reach("transaction: finished twice")
	}
}

func (h *transactionHost) Post(writes []replica.Write) {
	for _, w := range writes {
		if !h.hasEnded {
			h.m.write(w, h.Now().Add(postWithin), false, func(quorum.Result) {})
		}
	}
}

func (h *transactionHost) Repeat(w replica.Write, pause time.Duration) (stop func()) {
	isStopped := false
	var post func()
	post = func() {
		if !isStopped {
			h.m.write(w, h.Now().Add(postWithin), false, func(quorum.Result) { h.m.later(pause, post) })
		}
	}
	h.m.later(pause, post)
	return func() { isStopped = true }
}

func (h *transactionHost) Read(keys []replica.Key, bytesMax int) []quorum.Result {
	return h.runConcurrently(len(keys), func(i int, done func(quorum.Result)) {
		if bytesMax == 0 {
			h.m.readStrict(keys[i], h.deadline, done)
			return
		}
		v := h.m.view(keys[i], replica.Options{}, h.deadline)
		v.ReadBytesMax = bytesMax
		h.m.launch(quorum.NewRead(v, keys[i]), v, done)
	})
}

// runConcurrently begins n requests, and waits for their results. Now and then one is slow to
// begin, so that others overtake it.
func (h *transactionHost) runConcurrently(n int, begin func(i int, done func(quorum.Result))) []quorum.Result {
	w, left := h.m.w, n
	results := slices.Repeat([]quorum.Result{{Err: &replica.Error{Kind: replica.KindUnknown, MaybeApplied: true}}}, n)
	h.process.Await(func(allDone func()) {
		for i := range n {
			delay := time.Microsecond
			if w.chance(5) {
				delay = opTimeout / 2
			}
			h.m.later(w.upTo(delay), func() {
				begin(i, func(r quorum.Result) {
					results[i] = r
					left--
					if left == 0 {
						allDone()
					}
				})
			})
		}
	})
	return results
}
