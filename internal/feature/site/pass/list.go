package pass

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// list passes a page of this site's keys to the callback. A pass that copies gets the page of the
// anchor. A verification gets the joined pages of all owners, because the anchor may have missed a
// write, which the link then has not sent either.
func (p *partition) list(m replica.ListCell, then func(replica.Message)) {
	if !m.ValuesOnly {
		p.askAnchor(m, then)
		return
	}
	fail := func(err *replica.Error) { then(replica.Failure{Err: err}) }
	up, _, err := p.reachable()
	if owners := p.s.config.Cluster.Owners(p.id); err == nil && len(up) < len(owners) {
		err = replica.Errorf(replica.KindUnavailable,
			"%d of the %d owners of partition %d can be reached, and the others may have unsent writes: bring them back, or remove them",
			len(up), len(owners), p.id)
	}
	if err != nil {
		fail(err)
		return
	}
	anchor, unless := p.anchor, m.Unless
	others := slices.DeleteFunc(up, func(id ring.MemberID) bool { return id == anchor })
	m.Unless = 0
	p.ask(anchor, m, expect(fail, func(first replica.ListCellAnswer) {
		m.Incarnation = 0
		m.Unless = first.Digest
		p.listOthers(others, m, fail, func(differing []replica.ListCellAnswer) {
			page := joinPages(first, differing)
			if page.Digest == unless {
				page = replica.ListCellAnswer{Digest: unless}
			}
			then(page)
		})
	}))
}

// listOthers sends m to the given owners, and passes on those of their pages whose digest is not
// m.Unless.
func (p *partition) listOthers(
	owners []ring.MemberID, m replica.ListCell, fail func(*replica.Error), then func([]replica.ListCellAnswer),
) {
	var differing []replica.ListCellAnswer
	var failure *replica.Error
	waiting := len(owners)
	decide := func(err *replica.Error) {
		waiting--
		failure = cmp.Or(failure, err)
		switch {
		case waiting > 0:
		case failure != nil:
			fail(failure)
		default:
			then(differing)
		}
	}
	if len(owners) == 0 {
		then(nil)
	}
	for _, id := range owners {
		p.ask(id, m, expect(decide, func(page replica.ListCellAnswer) {
			if page.Digest != m.Unless {
				differing = append(differing, page)
			}
			decide(nil)
		}))
	}
}

// joinPages joins the pages of several owners, over the range that all of them cover. A key on
// which the owners disagree gets a version that none of them has, so it differs from the other site.
func joinPages(first replica.ListCellAnswer, others []replica.ListCellAnswer) replica.ListCellAnswer {
	if len(others) == 0 {
		return first
	}
	pages := append(others, first)
	joined := first
	var digests []uint64
	versions := make(map[replica.Key][]uint64)
	for i, page := range pages {
		digests = append(digests, page.Digest)
		if page.Next != (replica.Key{}) && page.Next.IsBetween(replica.Key{}, joined.Next) {
			joined.Next = page.Next
		}
		for _, e := range page.Entries {
			if versions[e.Key] == nil {
				versions[e.Key] = make([]uint64, len(pages)) // 0 stands for no value
			}
			versions[e.Key][i] = e.Version
		}
	}
	joined.Digest = joinHashes(digests)
	joined.Entries = nil
	for _, k := range slices.SortedFunc(maps.Keys(versions), replica.Key.Compare) {
		if k.IsBetween(replica.Key{}, joined.Next) {
			joined.Entries = append(joined.Entries, replica.Entry{Key: k, Version: joinHashes(versions[k])})
		}
	}
	return joined
}

// joinHashes returns the common value of the hashes if they are equal, and otherwise a hash of the
// distinct ones.
func joinHashes(hashes []uint64) uint64 {
	distinct := slices.Compact(slices.Sorted(slices.Values(hashes)))
	if len(distinct) == 1 {
		return distinct[0]
	}
	var encoded []byte
	for _, h := range distinct {
		encoded = binary.BigEndian.AppendUint64(encoded, h)
	}
	return max(1, xxhash.Sum64(encoded))
}
