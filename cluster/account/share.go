package account

import (
	"encoding/json"
	"slices"

	"github.com/ringd/ringd/replica"
)

// Size limits on the grants made by a user who administers only part of the buckets.
const (
	// shareBytesMax is the quota of a user who administers only some buckets: it limits the encoded
	// size of all grants on those buckets. It is enough for about 1,500 grants.
	shareBytesMax = bytesMax / 8
	// reservedBytes is the part of bytesMax that restricted administrators can't fill with grants. It
	// is kept for users, roles and passwords.
	reservedBytes = bytesMax / 4
)

// CheckShare returns a *replica.Error if a change of the accounts exceeds the size quota of the
// user who makes it. s is the result of the change; the arguments are the previous accounts and
// that user. It never refuses a user who administers everything, nor a change that adds nothing.
//
// The member that proposes a grant calls CheckShare. Unlike Check, it does not run when the raft
// log is applied, because earlier releases don't enforce these limits and all members must reach
// the same state.
func (s Set) CheckShare(before Set, by User) error {
	if before.Allows(by, Need{Action: Administer}) {
		return nil
	}
	s.Revoked = Revocations{} // as in Check
	before.Revoked = Revocations{}
	total := encodedBytes(s)
	if total <= encodedBytes(before) {
		return nil
	}
	administered := slices.DeleteFunc(slices.Clone(before.GrantsOf(by)), func(g Grant) bool {
		return g.Action != Administer
	})
	if share := s.bytesWithin(administered); share > shareBytesMax {
		return replica.Errorf(replica.KindPrecondition,
			"the grants within the ranges that you administer would have %d bytes, above the limit of %d: revoke some, share them through roles and prefixes, or ask an administrator of the whole cluster", share, shareBytesMax)
	}
	if total > bytesMax-reservedBytes {
		return replica.Errorf(replica.KindPrecondition,
			"users, roles and grants would have %d bytes, and the space above %d bytes is reserved for administrators of the whole cluster: ask one of them to make this grant",
			total, bytesMax-reservedBytes)
	}
	return nil
}

// bytesWithin returns the encoded size of all grants in s whose range is covered by one of the
// given grants.
func (s Set) bytesWithin(outer []Grant) (bytes int) {
	count := func(grants []Grant) {
		for _, g := range grants {
			if slices.ContainsFunc(outer, func(o Grant) bool { return o.Range.Covers(g.Range) }) {
				bytes += encodedBytes(g)
			}
		}
	}
	for _, u := range s.Users {
		count(u.Grants)
	}
	for _, r := range s.Roles {
		count(r.Grants)
	}
	return bytes
}

// encodedBytes returns the size of a Set that has passed Check, or of a part of it.
func encodedBytes(v any) int {
	encoded, _ := json.Marshal(v) // can't fail: Set.Check has already encoded the same data
	return len(encoded)
}
