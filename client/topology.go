package client

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/ring"
)

// refreshMin is the approximate minimum interval between two fetches of the ring. When a member fails, many
// requests ask for a newer ring at the same time.
const refreshMin = time.Second

// topologyWatcher keeps the client's view of the cluster up to date. Only the method rebuild
// changes the view.
type topologyWatcher struct {
	c                *Client
	current          atomic.Pointer[ringView]
	refreshRequested chan struct{} // asks for a refresh, because there may be a newer ring; capacity 1
	// mixedClustersErr is set while the addresses given to Dial belong to more than one cluster. All
	// requests then fail with it.
	mixedClustersErr atomic.Pointer[Error]

	mu struct {
		sync.Mutex
		closed bool
		// dialed holds the endpoints for the addresses given to Dial, in the same order.
		dialed []*endpoint
		// advertised has the endpoints for addresses that come from the ring, by member id.
		advertised map[string]*endpoint
		ring       *ringdv1.RingResponse // the newest ring fetched so far
	}
}

// requestRefresh asks the background goroutine to fetch the ring again. It does not block.
func (t *topologyWatcher) requestRefresh() {
	select {
	case t.refreshRequested <- struct{}{}:
	default:
	}
}

// run refreshes the ring periodically and on request, until ctx ends.
func (t *topologyWatcher) run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		// The time is random, so that many clients don't ask at the same moment.
		every := t.c.config.RingRefresh
		if len(t.current.Load().owners) == 0 {
			every = min(every, refreshMin) // poll often until partitions have owners, as no error prompts a refresh
		}
		timer.Reset(every*4/5 + rand.N(every*2/5+1))
		select {
		case <-timer.C:
		case <-t.refreshRequested:
		case <-ctx.Done():
			return
		}
		t.refresh(ctx)
		// Failures during the refresh may have requested another refresh. Ignore that request.
		select {
		case <-t.refreshRequested:
		default:
		}
		timer.Reset(refreshMin/2 + rand.N(refreshMin))
		select {
		case <-timer.C:
		case <-ctx.Done():
			return
		}
	}
}

// refresh fetches the ring from one member. It also tries to identify the members at dialed
// addresses that have never answered.
func (t *topologyWatcher) refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, e := range t.addresses() {
		if e.identity.Load() == nil {
			wg.Go(func() { _ = e.ensureIdentified(ctx) })
		}
	}
	var tried []*endpoint
	fetched := false
	for !fetched && len(tried) < refreshAsksMax {
		e := t.current.Load().pickAny(t.c.now(), tried)
		if e == nil || ctx.Err() != nil {
			break
		}
		tried = append(tried, e)
		fetched = t.fetch(ctx, e, openTimeout/refreshAsksMax) == nil
	}
	wg.Wait()
	if !fetched {
		t.reresolve()
	}
	t.rebuild()
}

// refreshAsksMax is how many members one refresh asks for the ring, at most.
const refreshAsksMax = 3

// pickAny returns a member that has not been tried yet, preferably one that is not suspected of
// being down.
func (v *ringView) pickAny(now time.Duration, tried []*endpoint) *endpoint {
	anywhere := ringView{members: v.members}
	return anywhere.pick(objectKey{}, now, tried)
}

func (t *topologyWatcher) addresses() []*endpoint {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.mu.dialed)
}

// endpointOf returns the endpoint of the member with the given id, or nil if the ring has no such member.
// If the member has not answered at the address in the view, but has just done so at one given to Dial,
// it returns the latter. Without a leader, the ring keeps the old address of a member that has moved.
func (t *topologyWatcher) endpointOf(id string) *endpoint {
	inView := t.current.Load().byID[id]
	if inView != nil && inView.isProxy.Load() {
		t.rebuild()
		inView = t.current.Load().byID[id]
	}
	if inView == nil || inView.identity.Load() != nil {
		return inView
	}
	for _, e := range t.addresses() {
		if e.isAddressOf(id) && e.health.failures.Load() == 0 {
			return e
		}
	}
	return inView
}

// nameOf returns the name of the member with the given id. If the ring has no such member, it returns the id.
func (t *topologyWatcher) nameOf(id string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, m := range t.mu.ring.GetMembers() {
		if m.GetId() == id {
			return m.GetName()
		}
	}
	return id
}

// fetch asks e for the ring and keeps it unless it is older than the cached ring.
func (t *topologyWatcher) fetch(ctx context.Context, e *endpoint, within time.Duration) *Error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	identify := e.ensureIdentified
	if t.c.local != nil {
		identify = e.identify // an embedded gateway gets a new id when it joins again
	}
	if err := identify(ctx); err != nil {
		return err
	}
	cc, err := e.conn()
	if err != nil {
		return err
	}
	got, failure := ringdv1.NewAdminClient(cc).Ring(ctx, &ringdv1.RingRequest{})
	if failure != nil {
		return e.refused(fromStatus(failure))
	}
	e.health.heard(t.c.now())
	if message := malformed(got); message != "" {
		return &Error{Code: CodeInternal, Address: e.address, Message: message}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.ring == nil || epochOf(got).Compare(epochOf(t.mu.ring)) >= 0 {
		old := t.mu.ring
		if old != nil &&
			(epochOf(got).Generation != epochOf(old).Generation || got.LastTypeDeletion != old.LastTypeDeletion) {
			t.c.forgetTypes()
		}
		t.mu.ring = got
	}
	return nil
}

func epochOf(r *ringdv1.RingResponse) ring.Epoch {
	return ring.Epoch{Generation: r.GetEpoch().GetGeneration(), Number: r.GetEpoch().GetNumber()}
}

// malformed says why a ring can't be used. It returns an empty string if the ring can be used.
func malformed(r *ringdv1.RingResponse) string {
	n := len(r.GetRows())
	if n != 0 && (n != int(r.GetPartitions()) || n&(n-1) != 0) {
		return "invalid ring: wrong number of partitions"
	}
	for i, row := range r.GetRows() {
		if int(row.GetId()) != i {
			return "invalid ring: the partitions are out of order"
		}
		for _, m := range row.GetOwners() {
			if int(m) >= len(r.GetMembers()) {
				return "invalid ring: an owner is not a member"
			}
		}
	}
	return ""
}

// rebuild makes a new view from the newest ring and the ids of the members that answered at each
// address. It closes the endpoints that the new view does not use, except those on which requests
// are still in flight.
func (t *topologyWatcher) rebuild() {
	t.mu.Lock()
	if t.mu.closed {
		t.mu.Unlock()
		return
	}
	if t.c.local != nil {
		t.current.Store(t.localViewLocked())
		t.mu.Unlock()
		return
	}
	r := t.mu.ring
	v := &ringView{
		seed:       r.GetSeed(),
		typeSeeds:  r.GetTypeSeeds(),
		byID:       make(map[string]*endpoint),
		services:   servicesOf(r.GetMembers()),
		separators: r.GetSeparators(),
	}
	kept := make(map[string]*endpoint)
	for _, m := range r.GetMembers() {
		e := t.endpointLocked(m)
		if e.expectedID != "" {
			kept[m.GetId()] = e
		} else if old := t.mu.advertised[m.GetId()]; old != nil && old.address == m.GetGrpcAddress() && old.busy() {
			kept[m.GetId()] = old // still in use; a later rebuild closes the endpoint
		}
		v.members = append(v.members, e)
		v.byID[m.GetId()] = e
	}
	v.owners = make([][]*endpoint, len(r.GetRows()))
	for i, row := range r.GetRows() {
		v.owners[i] = make([]*endpoint, len(row.GetOwners()))
		for slot, m := range row.GetOwners() {
			v.owners[i][slot] = v.members[m]
		}
	}
	v.jointRoutes = jointRoutes(r, v.byID)
	for _, e := range t.mu.dialed {
		if !slices.Contains(v.members, e) {
			v.members = append(v.members, e)
		}
	}
	var unused []*endpoint
	for id, e := range t.mu.advertised {
		switch {
		case kept[id] == nil && e.awaitsAnswers():
			kept[id] = e // a member that has left still answers, and a later rebuild closes its endpoint
		case kept[id] != e:
			unused = append(unused, e)
		}
	}
	t.mu.advertised = kept
	t.current.Store(v)
	t.mu.Unlock()
	for _, e := range unused {
		e.close()
	}
}

// endpointLocked returns the endpoint at which to reach m. It prefers an address given to Dial at
// which m answered, because the address that m advertises may be for another network. If the
// caller's address has failed movedFailures times in a row, m may have moved, and the advertised
// address is used.
func (t *topologyWatcher) endpointLocked(m *ringdv1.Member) *endpoint {
	advertised := t.mu.advertised[m.GetId()]
	if advertised != nil && advertised.address == m.GetGrpcAddress() &&
		advertised.identity.Load() != nil && advertised.health.failures.Load() == 0 {
		return advertised
	}
	for _, e := range t.mu.dialed {
		moved := e.address != m.GetGrpcAddress() && e.health.failures.Load() >= movedFailures
		answeredHere := e.isAddressOf(m.GetId()) && !moved
		isExpectedHere := e.identity.Load() == nil && e.address == m.GetGrpcAddress()
		if answeredHere || isExpectedHere {
			return e
		}
	}
	if advertised == nil || advertised.address != m.GetGrpcAddress() {
		advertised = newEndpoint(t.c, m.GetGrpcAddress(), m.GetId())
	}
	return advertised
}

// movedFailures is how many failures in a row show that a member is no longer at an address given
// to Dial. A pause or a restart causes fewer.
const movedFailures = 3

// close closes all endpoints.
func (t *topologyWatcher) close() {
	t.mu.Lock()
	t.mu.closed = true
	all := slices.AppendSeq(slices.Clone(t.mu.dialed), maps.Values(t.mu.advertised))
	t.mu.Unlock()
	for _, e := range all {
		e.close()
	}
}
