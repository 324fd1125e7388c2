package store

import (
	"errors"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/ring"
)

// expirySleepFactor throttles garbage collection of a keyset that is not being written but whose
// keys keep expiring. The next scan waits this many times as long as the last one took.
const expirySleepFactor = 100

var errKept = errors.New("a backup keeps the pages of the keyset")

// garbageAmong returns the listed pages that the keyset will never need again. It first forces a
// write of the keyset, so that any conditional write in flight that would reference one of those
// pages fails. See keyset.PageUsage.
func (s *Store) garbageAmong(id keyset.ID, listed []listedPage) (_ []listedPage, none keyset.PageUsage, _ error) {
	if len(listed) > 0 {
		if _, err := s.take(id, keyset.Step{Kind: keyset.StepKeep}, clock.Now().Add(s.callTime())); err != nil {
			return nil, none, err
		}
	}
	found, err := s.read(id.Key(), clock.Now().Add(s.callTime()))
	if err != nil {
		return nil, none, err
	}
	g, err := found.decode(id, &keysetPages{store: s, id: id, isSweeping: true})
	if err != nil {
		return nil, none, err
	}
	began, now := clock.Now(), s.member.TimeOfDay().Earliest.UnixMilli()
	noteAt := func(at int64) {
		s.collector.add(id, clock.Now().Add(time.Duration(min(at-now, searchEvery.Milliseconds()))*time.Millisecond))
	}
	if g.KeptUntil != 0 {
		if len(listed) > 0 {
			noteAt(g.KeptUntil)
			err = errKept
		}
		return nil, none, err
	}
	counted := make([]paged.PageID, len(listed))
	for i := range listed {
		counted[i] = listed[i].PageID
	}
	usage, err := g.PageUsage(now, counted)
	if err != nil {
		return nil, none, err
	}
	if usage.NextExpiry != 0 && len(listed) > 0 && s.isRunnerOf(id) {
		noteAt(max(usage.NextExpiry, now+expirySleepFactor*time.Since(began).Milliseconds()))
	}
	if slices.ContainsFunc(counted, usage.IsUndecided) {
		noteAt(now)
	}
	garbage := slices.DeleteFunc(listed, func(page listedPage) bool { return usage.Needs(page.PageID) })
	return garbage, usage, nil
}

// isRunnerOf reports whether this member is the first live owner of the given keyset, and so
// normally executes its commands.
func (s *Store) isRunnerOf(id keyset.ID) bool {
	owners := ownersOf(s.member.State(), id)
	first := slices.IndexFunc(owners, func(owner ring.MemberID) bool {
		return owner == s.member.ID() || s.member.IsUp(owner)
	})
	return first >= 0 && owners[first] == s.member.ID()
}
