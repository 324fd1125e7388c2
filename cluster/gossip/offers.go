package gossip

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// Offer announces that Redis Sentinel clients may be sent to a member. The zero
// value means that the member is not available to them.
type Offer struct {
	Address string `json:"a"`
	// Since is when the member became available, in Unix milliseconds. It only orders the
	// advertisements, and all members see the same values, so a wrong clock does no harm.
	Since int64 `json:"s"`
}

// OfferRedis tells the other members that Sentinel may send clients to this member at the given address.
// The empty address withdraws the offer. A call that changes nothing is cheap.
func (g *Gossip) OfferRedis(address string) {
	g.mu.Lock()
	isNew := g.mu.offers[g.self].Address != address
	g.mu.Unlock()
	if !isNew {
		return
	}
	var offer Offer
	if address != "" {
		offer = Offer{address, clock.Now().UnixMilli()}
	}
	g.updateWithin(time.Nanosecond, func(m *Meta) {
		m.Offer = offer
		g.mu.offers[g.self] = offer
	})
}

// RedisOffer is an address that a member has passed to OfferRedis.
type RedisOffer struct {
	Member  ring.MemberID
	Address string
}

// RedisOffers returns the offers of the live members of s, oldest first.
func (g *Gossip) RedisOffers(s *state.State) []RedisOffer {
	g.mu.Lock()
	defer g.mu.Unlock()
	var all []RedisOffer
	for id, offer := range g.mu.offers {
		if m, isMember := s.Members[id]; offer.Address != "" && g.mu.alive[id] && isMember && !m.Gone {
			all = append(all, RedisOffer{id, offer.Address})
		}
	}
	slices.SortFunc(all, func(a, b RedisOffer) int {
		return cmp.Or(cmp.Compare(g.mu.offers[a.Member].Since, g.mu.offers[b.Member].Since), a.Member.Compare(b.Member))
	})
	return all
}
