package account

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
)

// Change is one modification of the users and roles in a Set. Exactly one field is set.
type Change struct {
	Enable      *bool        `json:"enable,omitempty"`
	CreateUser  *CreateUser  `json:"create_user,omitempty"`
	RemoveUser  *string      `json:"remove_user,omitempty"`
	SetPassword *SetPassword `json:"set_password,omitempty"`
	CreateRole  *string      `json:"create_role,omitempty"`
	RemoveRole  *string      `json:"remove_role,omitempty"`
	GrantRole   *UserRole    `json:"grant_role,omitempty"`
	RevokeRole  *UserRole    `json:"revoke_role,omitempty"`
	Grant       *Grants      `json:"grant,omitempty"`
	Revoke      *Grants      `json:"revoke,omitempty"`
	Import      *Import      `json:"import,omitempty"`
	LimitUser   *LimitUser   `json:"limit_user,omitempty"`
}

// Apply returns the accounts after c, or a *replica.Error if c is refused.
func (s Set) Apply(c Change) (Set, error) {
	next := Set{Enabled: s.Enabled, Users: map[string]User{}, Roles: map[string]Role{}, Revoked: s.Revoked}
	maps.Copy(next.Users, s.Users)
	maps.Copy(next.Roles, s.Roles)
	if err := next.applyInPlace(c); err != nil {
		return s, err
	}
	if err := next.Check(); err != nil {
		return s, err
	}
	return next, nil
}

// applyInPlace applies c to the maps of s in place. It changes no slice, because earlier sets share them.
func (s *Set) applyInPlace(c Change) error {
	switch {
	case c.Enable != nil:
		s.Enabled = *c.Enable
		return nil
	case c.CreateUser != nil:
		return s.createUser(*c.CreateUser)
	case c.RemoveUser != nil:
		return s.removeUser(*c.RemoveUser)
	case c.SetPassword != nil:
		return s.editUser(c.SetPassword.User, c.SetPassword.set)
	case c.CreateRole != nil:
		return s.createRole(*c.CreateRole)
	case c.RemoveRole != nil:
		return s.removeRole(*c.RemoveRole)
	case c.GrantRole != nil:
		return s.editUser(c.GrantRole.User, c.GrantRole.grant)
	case c.RevokeRole != nil:
		return s.editUser(c.RevokeRole.User, c.RevokeRole.revoke)
	case c.Grant != nil:
		return s.editGrants(*c.Grant, c.Grant.grant)
	case c.Revoke != nil:
		return s.editGrants(*c.Revoke, c.Revoke.revoke)
	case c.LimitUser != nil:
		return s.editUser(c.LimitUser.User, c.LimitUser.set)
	case c.Import != nil:
		s.add(*c.Import)
		return nil
	}
	return replica.Errorf(replica.KindInternal, "changing accounts: the change is empty")
}

// CreateUser adds a user.
type CreateUser struct {
	Name     string   `json:"name"`
	Password Hash     `json:"password,omitempty"`
	Roles    []string `json:"roles,omitempty"`
}

func (s *Set) createUser(c CreateUser) error {
	if _, ok := s.Users[c.Name]; ok {
		return replica.Errorf(replica.KindPrecondition, "user %q exists already", c.Name)
	}
	if err := s.checkRolesExist(c.Roles); err != nil {
		return err
	}
	s.Users[c.Name] = User{Password: c.Password, Roles: with(nil, c.Roles...)}
	s.Revoked = s.Revoked.Taken(c.Name)
	return nil
}

func (s *Set) removeUser(name string) error {
	_, err := s.User(name)
	delete(s.Users, name)
	return err
}

func (s *Set) editUser(name string, edit func(*User) error) error {
	u, err := s.User(name)
	if err == nil {
		err = edit(&u)
		s.Users[name] = u
	}
	return err
}

// SetPassword replaces the password of a user. If Password is already the current hash, only
// OldUntil takes effect, so a retried change does not overwrite the previous password.
type SetPassword struct {
	User     string `json:"user"`
	Password Hash   `json:"password,omitempty"`
	// OldUntil is when the previous password stops working. With the zero value, it stops at once.
	OldUntil time.Time `json:"old_until,omitzero"`
}

func (c SetPassword) set(u *User) error {
	if c.Password != u.Password {
		u.OldPassword = u.Password
		u.OldUntil = c.OldUntil
		u.Password = c.Password
	} else if c.OldUntil.Before(u.OldUntil) { // Never extend OldUntil: that could revive an expired password.
		u.OldUntil = c.OldUntil
	}
	if u.OldUntil.IsZero() || u.OldPassword == "" {
		u.OldPassword = ""
		u.OldUntil = time.Time{}
	}
	return nil
}

// LimitUser replaces the rate limit of a user.
type LimitUser struct {
	User     string `json:"user"`
	WorkRate uint32 `json:"work_rate,omitempty"`
}

func (c LimitUser) set(u *User) error {
	u.WorkRate = c.WorkRate
	return nil
}

func (s *Set) createRole(name string) error {
	if _, err := s.Role(name); err == nil {
		return replica.Errorf(replica.KindPrecondition, "role %q exists already", name)
	}
	s.Roles[name] = Role{}
	return nil
}

func (s *Set) removeRole(role string) error {
	if IsBuiltIn(role) {
		return builtInError(role)
	}
	if _, err := s.Role(role); err != nil {
		return err
	}
	delete(s.Roles, role)
	for name, u := range s.Users {
		u.Roles = without(u.Roles, role)
		s.Users[name] = u
	}
	return nil
}

// UserRole names a role that is given to a user, or taken from it.
type UserRole struct {
	User string `json:"user"`
	Role string `json:"role"`
}

func (c UserRole) grant(u *User) error {
	u.Roles = with(u.Roles, c.Role)
	return nil
}

func (c UserRole) revoke(u *User) error {
	if !slices.Contains(u.Roles, c.Role) {
		return replica.Errorf(replica.KindNotFound, "user %q does not have the role %.100q", c.User, c.Role)
	}
	u.Roles = without(u.Roles, c.Role)
	return nil
}

// Grants lists permissions to grant or revoke, and names the user or the role that they are for.
type Grants struct {
	User   string  `json:"user,omitempty"`
	Role   string  `json:"role,omitempty"`
	Grants []Grant `json:"grants"`
}

func (c Grants) grant(held *[]Grant) error {
	*held = with(*held, c.Grants...)
	return nil
}

func (c Grants) revoke(held *[]Grant) error {
	left := without(*held, c.Grants...)
	if len(left) == len(*held) {
		return replica.Errorf(replica.KindNotFound,
			"%q has no such grant of its own: give exactly the action and range that were granted; if the grant comes from a role, revoke it from that role", c.User+c.Role)
	}
	*held = left
	return nil
}

// editGrants calls edit with the grants of the user or role that c names.
func (s *Set) editGrants(c Grants, edit func(*[]Grant) error) error {
	switch {
	case (c.User == "") == (c.Role == ""):
		return replica.Invalid("user", "name either a user or a role: the request has both or neither")
	case c.User != "":
		return s.editUser(c.User, func(u *User) error { return edit(&u.Grants) })
	case IsBuiltIn(c.Role):
		return builtInError(c.Role)
	}
	role, err := s.Role(c.Role)
	if err == nil {
		err = edit(&role.Grants)
		s.Roles[c.Role] = role
	}
	return err
}
