package cluster

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// founderPollResult summarizes the answers that a new member got when it asked its peers whether it
// may create the cluster.
type founderPollResult struct {
	expect  int                      // this member's --bootstrap-expect
	refused error                    // a fatal error, if any
	cluster string                   // address of a member that belongs to a cluster
	rival   string                   // address of a member that refuses to let this one create the cluster
	yield   map[ring.MemberID]bool   // the members that let this one create the cluster
	silent  map[string]error         // addresses that did not answer, and why
	empty   map[string]ring.MemberID // members without a cluster, by their addresses
	storage map[string]bool          // names of the storage members without a cluster, including this one
	lacking string                   // describes the wait, if any, for Config.Hosts or one of its hosts
}

// poll asks the addresses of --join, and all discovered addresses, whether this member may create
// the cluster.
func (f *bootstrapper) poll(ctx context.Context, claims bool) founderPollResult {
	q := callRequest{Founder: new(f.ownClaim()), Claims: claims}
	addrs := f.searchAddrs(ctx)
	replies := make([]addressedResponse, len(addrs))
	var all sync.WaitGroup
	for i, addr := range addrs {
		all.Go(func() {
			a, err := f.ask(ctx, addr, callClaim, q)
			replies[i] = addressedResponse{addr: addr, answer: a, err: err}
		})
	}
	all.Wait()
	p := founderPollResult{
		expect: f.config.Expect, yield: make(map[ring.MemberID]bool), silent: make(map[string]error),
		empty: make(map[string]ring.MemberID), storage: map[string]bool{f.config.Name: true},
	}
	for _, r := range replies {
		if r.answer.From != f.id {
			p.add(r)
		}
		f.addDiscovered(r.addr)
		f.addDiscovered(r.answer.Leads...)
		f.discovered.update(r.addr, p.silent[r.addr] == nil)
	}
	if f.config.Hosts != nil && p.cluster == "" && !p.tooFew() {
		p.lacking = p.lackingOf(f.config.Hosts(ctx))
	}
	return p
}

// lackingOf describes which expected host has yet to answer, given the result of Config.Hosts. It
// returns "" if all have answered.
func (p founderPollResult) lackingOf(hosts []string, err error) string {
	if err != nil {
		return fmt.Sprintf("the list of all members, to be sure that none has a cluster: %v", err)
	}
	if i := slices.IndexFunc(hosts, func(name string) bool { return !p.storage[name] }); i >= 0 {
		return fmt.Sprintf("%s to start, because it may have the data of an existing cluster", hosts[i])
	}
	return ""
}

// add counts the reply of another member.
func (p *founderPollResult) add(r addressedResponse) {
	switch {
	case isOtherCluster(r.err):
		p.cluster = r.addr
	case state.IsRefusal(r.err):
		p.refused = r.err
	case isFailedTLS(r.err):
		p.refused = fmt.Errorf("this member won't create a cluster, because the member at %s may have one, and TLS with it failed: %w",
			r.addr, r.err)
	case r.err != nil:
		p.silent[r.addr] = r.err
	default:
		p.empty[r.addr] = r.answer.From
		if r.answer.Role == state.RoleStorage {
			p.storage[r.answer.Name] = true
		}
		if r.answer.Yields {
			p.yield[r.answer.From] = true
		} else {
			p.rival = r.addr
		}
	}
}

// mayFound reports whether the answers in p allow this member to create a cluster. Addresses that
// did not answer prevent that until the elapsed time (waited) reaches the limit (wait).
func (p founderPollResult) mayFound(waited, wait time.Duration) bool {
	if p.cluster != "" || p.rival != "" || p.refused != nil || p.lacking != "" || p.tooFew() || p.outnumbered() {
		return false
	}
	return waited >= wait || p.allYield()
}

// allYield reports whether at least one other member was polled, and every polled address agreed
// that this member may create the cluster.
func (p founderPollResult) allYield() bool {
	return len(p.yield) > 0 && len(p.silent) == 0 && p.rival == ""
}

// tooFew reports whether fewer storage members were found than --bootstrap-expect requires.
func (p founderPollResult) tooFew() bool { return len(p.storage) < p.expect }

// outnumbered reports whether a new member with --bootstrap-expect has reached at most half of the
// hosts. The other half might form a cluster of its own.
//
// A host may be listed with an IPv4 and an IPv6 address, but listen on only one of them. So
// addresses that did not answer are counted for one IP version only: the lowest version over which
// any member answered.
func (p founderPollResult) outnumbered() bool {
	members, version := make(map[ring.MemberID]bool), 0
	for addr, id := range p.empty {
		members[id] = true
		if v := ipVersion(addr); version == 0 || v == 4 {
			version = v
		}
	}
	silent := 0
	for addr := range p.silent {
		if v := ipVersion(addr); v == version || v == 0 || version == 0 {
			silent++
		}
	}
	return p.expect > 0 && silent >= 1+len(members)
}

// ipVersion returns 4 or 6 for the IP address in host:port, and 0 for a name.
func ipVersion(addr string) int {
	switch at, err := netip.ParseAddrPort(addr); {
	case err != nil:
		return 0
	case at.Addr().Is4():
		return 4
	}
	return 6
}

// describeWait describes what this member is waiting for before it can create or join a cluster.
// The argument identifies the member that this one has allowed to create the cluster, or a member
// of an existing cluster that this one has heard of (datadir.Dir.Founder). It may be zero.
func (p founderPollResult) describeWait(bound datadir.FounderClaim) string {
	switch {
	case !bound.IsNone():
		return fmt.Sprintf("the cluster of the member that was last seen at %s (if that cluster is permanently lost, delete this member's data directory, which holds no data yet)", bound.GRPC)
	case p.tooFew():
		return fmt.Sprintf("%d storage members to form a cluster: found %d %q",
			p.expect, len(p.storage), slices.Sorted(maps.Keys(p.storage)))
	case p.lacking != "":
		return p.lacking
	case p.outnumbered():
		return "more than half of the hosts in --join to answer"
	case p.rival != "":
		return fmt.Sprintf("the member at %s to begin the cluster, or to let this one do so", p.rival)
	}
	return "more answers from --join: without them, this member begins a cluster after --bootstrap-wait"
}

// describeSilent lists the addresses that did not answer, and why.
func (p founderPollResult) describeSilent() string {
	var out []string
	for _, addr := range slices.Sorted(maps.Keys(p.silent)) {
		out = append(out, fmt.Sprintf("%s: %v", addr, p.silent[addr]))
	}
	return strings.Join(out, "; ")
}
