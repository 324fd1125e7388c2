package account

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// revokedNamesMax bounds the names in Revocations that nobody has. They then take at most 40 KiB.
const revokedNamesMax = 500

// Revocations records which certificates have ended with the removal of their user or member. It is
// immutable. Its times are in Unix milliseconds.
//
// The methods take a function that reports whether somebody has a name now.
type Revocations struct {
	// Until holds, by name, the time up to which the certificates that were issued are revoked.
	Until map[string]int64 `json:"until,omitempty"`
	// Floor is the latest time that was dropped from Until to bound its size. It stands in for the entry
	// of every name that nobody has, so a forgotten removal revokes more certificates, never fewer.
	Floor int64 `json:"floor,omitempty"`
}

// IsZero reports whether no certificate is revoked.
func (r Revocations) IsZero() bool { return len(r.Until) == 0 && r.Floor == 0 }

// Revokes reports whether a certificate of the given name and time of issue is revoked. It also returns
// the time after which a certificate has to be issued.
func (r Revocations) Revokes(name string, issued time.Time, isInUse func(string) bool) (time.Time, bool) {
	until, ok := r.Until[name]
	if !ok && r.Floor != 0 && !isInUse(name) {
		until = r.Floor
	}
	return time.UnixMilli(until).UTC(), until != 0 && issued.UnixMilli() <= until
}

// With returns r, with the certificates of name revoked up to the given time.
func (r Revocations) With(name string, until int64, isInUse func(string) bool) Revocations {
	return r.merged(Revocations{Until: map[string]int64{name: until}}, isInUse)
}

// Taken returns r after somebody has taken the name. The name keeps what r.Floor has revoked.
func (r Revocations) Taken(name string) Revocations {
	if _, ok := r.Until[name]; ok || r.Floor == 0 {
		return r
	}
	until := map[string]int64{name: r.Floor}
	maps.Copy(until, r.Until)
	return Revocations{Until: until, Floor: r.Floor}
}

// merged returns all that r or other revokes, and drops the oldest names above revokedNamesMax.
func (r Revocations) merged(other Revocations, isInUse func(string) bool) Revocations {
	next := Revocations{Until: make(map[string]int64), Floor: max(r.Floor, other.Floor)}
	maps.Copy(next.Until, r.Until)
	for name, until := range other.Until {
		next.Until[name] = max(next.Until[name], until)
	}
	free := slices.DeleteFunc(slices.Collect(maps.Keys(next.Until)), isInUse)
	slices.SortFunc(free, func(a, b string) int {
		return cmp.Or(cmp.Compare(next.Until[a], next.Until[b]), cmp.Compare(a, b))
	})
	for _, name := range free[:max(0, len(free)-revokedNamesMax)] {
		next.Floor = max(next.Floor, next.Until[name])
		delete(next.Until, name)
	}
	return next
}

// HasUser reports whether there is a user with the given name.
func (s Set) HasUser(name string) bool {
	_, ok := s.Users[name]
	return ok
}

// WasRemoved reports whether a user of the given name is known to have been removed, and does not exist again.
func (s Set) WasRemoved(name string) bool { return s.Revoked.Until[name] != 0 && !s.HasUser(name) }
