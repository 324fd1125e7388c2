package account

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"

	"github.com/ringd/ringd/replica"
)

// bytesMax bounds the encoding of a Set, because members save and send the cluster state as a
// whole. It is enough for about 4,000 users with a password and a grant each.
const bytesMax = 1 << 20

// nameForm is the form of the names of users and roles. It has no colon, which ends the name in a Basic login.
var nameForm = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@-]{0,63}$`)

// Check returns a *replica.Error if an invariant of s does not hold.
func (s Set) Check() error {
	for _, name := range slices.Sorted(maps.Keys(s.Roles)) {
		if IsBuiltIn(name) {
			return builtInError(name)
		}
		if err := checkHolder(name, s.Roles[name].Grants); err != nil {
			return err
		}
	}
	for _, name := range s.UserNames() {
		if err := s.checkUser(name); err != nil {
			return err
		}
	}
	if s.Enabled && !s.hasAdministrator() {
		return replica.Errorf(replica.KindPrecondition,
			"the change would leave accounts enabled without an administrator: first give the role %s to a user who will keep it", Admin)
	}
	s.Revoked = Revocations{} // They have a bound of their own, and must never keep a user from being removed.
	encoded, err := json.Marshal(s)
	if err != nil {
		return replica.Invalid("accounts", "%v", err)
	}
	if len(encoded) > bytesMax {
		return replica.Errorf(replica.KindPrecondition,
			"users, roles and grants would have %d bytes, above the limit of %d: remove some, or share grants through roles and prefixes", len(encoded), bytesMax)
	}
	return nil
}

func (s Set) checkUser(name string) error {
	u := s.Users[name]
	if err := checkHolder(name, u.Grants); err != nil {
		return err
	}
	for _, h := range without([]Hash{u.Password, u.OldPassword}, "") {
		if _, err := h.Parse(); err != nil {
			return replica.Invalid("accounts", "user %q: %v", name, err)
		}
	}
	return s.checkRolesExist(u.Roles)
}

func (s Set) checkRolesExist(names []string) error {
	for _, name := range names {
		if _, err := s.Role(name); err != nil {
			return err
		}
	}
	return nil
}

// checkHolder checks the name and the grants of a user or a role.
func checkHolder(name string, grants []Grant) error {
	if !nameForm.MatchString(name) {
		return replica.Invalid("name",
			`is %.100q: use 1 to 64 ASCII letters, digits and characters of "._-@", beginning with a letter or a digit`,
			name)
	}
	for _, g := range grants {
		if err := g.validate(); err != nil {
			return err
		}
	}
	return nil
}

func (s Set) hasAdministrator() bool {
	for _, u := range s.Users {
		if s.Allows(u, Need{Action: Administer}) {
			return true
		}
	}
	return false
}

func builtInError(role string) error {
	return replica.Errorf(replica.KindPrecondition,
		"role %q is built in, and can't be changed or removed: create another role", role)
}
