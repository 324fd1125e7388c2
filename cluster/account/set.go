package account

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
)

// Set holds the users and roles of a cluster. The zero value is empty, with authentication
// disabled. A Set is immutable: Apply returns a modified copy.
type Set struct {
	// Enabled says that callers must log in. While it is set, at least one user may administer everything.
	Enabled bool            `json:"enabled,omitempty"`
	Users   map[string]User `json:"users,omitempty"`
	// Roles holds the roles that are not built in.
	Roles map[string]Role `json:"roles,omitempty"`
	// Revoked has the certificates of removed users.
	Revoked Revocations `json:"revoked,omitzero"`
}

// User is the account of a person or a program.
type User struct {
	// Password is empty if the user logs in with a certificate only.
	Password Hash `json:"password,omitempty"`
	// OldPassword is the previous password, which works before the time OldUntil.
	OldPassword Hash      `json:"old_password,omitempty"`
	OldUntil    time.Time `json:"old_until,omitzero"`
	// Roles are names of roles that exist.
	Roles  []string `json:"roles,omitempty"`
	Grants []Grant  `json:"grants,omitempty"`
	// WorkRate is how many units of work per second each member does for the user. 0 is no limit.
	WorkRate uint32 `json:"work_rate,omitempty"`
}

// Passwords are the hashes of a user's current and previous password. Either may be empty.
type Passwords struct{ Present, Old Hash }

// Has reports whether h is the hash of one of the passwords.
func (p Passwords) Has(h Hash) bool { return h != "" && (h == p.Present || h == p.Old) }

// Passwords returns the passwords that work at the time now.
func (u User) Passwords(now time.Time) Passwords {
	if now.Before(u.OldUntil) {
		return Passwords{Present: u.Password, Old: u.OldPassword}
	}
	return Passwords{Present: u.Password}
}

// Role is a list of grants that users can share.
type Role struct {
	Grants []Grant `json:"grants,omitempty"`
}

// Admin is the name of the built-in role that may administer everything, and that of a cluster's first user.
const Admin = "admin"

var builtIn = map[string]Role{
	Admin:       {Grants: []Grant{{Action: Administer}}},
	"readwrite": {Grants: []Grant{{Action: Read}, {Action: Write}, {Action: List}}},
	"readonly":  {Grants: []Grant{{Action: Read}, {Action: List}}},
}

// IsBuiltIn reports whether role is one of the predefined roles, which can't be changed or removed.
func IsBuiltIn(role string) bool {
	_, ok := builtIn[role]
	return ok
}

// First returns the initial accounts of a cluster that is created with authentication enabled. The
// only user is Admin, with the given password.
func First(password Hash) *Set {
	return &Set{Enabled: true, Users: map[string]User{Admin: {Password: password, Roles: []string{Admin}}}}
}

// User returns the user with the given name, or an error of KindNotFound.
func (s Set) User(name string) (User, error) {
	if u, ok := s.Users[name]; ok {
		return u, nil
	}
	return User{}, replica.ReasonNoUser.Errorf("there is no user %.100q", name)
}

// Role returns the role with the given name, or an error of KindNotFound.
func (s Set) Role(name string) (Role, error) {
	if r, ok := builtIn[name]; ok {
		return r, nil
	}
	if r, ok := s.Roles[name]; ok {
		return r, nil
	}
	return Role{}, replica.ReasonNoRole.Errorf("there is no role %.100q", name)
}

// HasLimits reports whether any user has a rate limit.
func (s Set) HasLimits() bool {
	for _, u := range s.Users {
		if u.WorkRate > 0 {
			return true
		}
	}
	return false
}

// UserNames returns the names of all users, in order.
func (s Set) UserNames() []string { return slices.Sorted(maps.Keys(s.Users)) }

// RoleNames returns the names of all roles, including the built-in ones, in order.
func (s Set) RoleNames() []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(builtIn)), maps.Keys(s.Roles))
	slices.Sort(names)
	return names
}

// Allows reports whether a grant of u, or of one of its roles, meets the need.
func (s Set) Allows(u User, n Need) bool {
	return slices.ContainsFunc(u.Grants, n.MetBy) || slices.ContainsFunc(u.Roles, func(name string) bool {
		role, _ := s.Role(name)
		return slices.ContainsFunc(role.Grants, n.MetBy)
	})
}

// GrantsOf returns the grants of u and of its roles, each once.
func (s Set) GrantsOf(u User) []Grant {
	grants := u.Grants
	for _, name := range u.Roles {
		role, _ := s.Role(name)
		grants = with(grants, role.Grants...)
	}
	return grants
}

// HasGrantsOn reports whether a grant of a user or role names the given bucket type.
func (s Set) HasGrantsOn(bucketType string) bool {
	names := func(g Grant) bool { return g.Range.Type == bucketType }
	for _, u := range s.Users {
		if slices.ContainsFunc(u.Grants, names) {
			return true
		}
	}
	for _, r := range s.Roles {
		if slices.ContainsFunc(r.Grants, names) {
			return true
		}
	}
	return false
}

// WithoutGrantsOn returns s without the grants that name the given bucket type.
func (s Set) WithoutGrantsOn(bucketType string) Set {
	others := func(grants []Grant) []Grant {
		return slices.DeleteFunc(slices.Clone(grants), func(g Grant) bool { return g.Range.Type == bucketType })
	}
	s.Users = maps.Clone(s.Users)
	for name, u := range s.Users {
		u.Grants = others(u.Grants)
		s.Users[name] = u
	}
	s.Roles = maps.Clone(s.Roles)
	for name, r := range s.Roles {
		r.Grants = others(r.Grants)
		s.Roles[name] = r
	}
	return s
}

// with returns the union of the two lists as a new slice. New elements are appended in order.
func with[T comparable](list []T, more ...T) []T {
	list = slices.Clone(list)
	for _, e := range more {
		if !slices.Contains(list, e) {
			list = append(list, e)
		}
	}
	return list
}

// without returns a copy of list from which the given elements are removed.
func without[T comparable](list []T, less ...T) []T {
	return slices.DeleteFunc(slices.Clone(list), func(e T) bool { return slices.Contains(less, e) })
}
