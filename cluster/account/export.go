package account

import (
	"bytes"
	"encoding/json"
	"maps"

	"github.com/ringd/ringd/replica"
)

// exportDocument is the form of users and roles in a backup.
type exportDocument struct {
	Format int             `json:"format"`
	Users  map[string]User `json:"users,omitempty"`
	Roles  map[string]Role `json:"roles,omitempty"`
	// Revoked keeps old certificates out of a restored cluster that has the same CA.
	Revoked Revocations `json:"revoked,omitzero"`
}

const exportFormat = 1

// Export returns the users and roles as a document for ReadExport, or nil if there are none. The
// document contains the password hashes.
func (s Set) Export() ([]byte, error) {
	if len(s.Users)+len(s.Roles) == 0 {
		return nil, nil
	}
	return json.Marshal(exportDocument{Format: exportFormat, Users: s.Users, Roles: s.Roles, Revoked: s.Revoked})
}

// ReadExport is the inverse of Set.Export. Its errors are of type *replica.Error.
func ReadExport(document []byte) (Set, error) {
	if len(document) == 0 {
		return Set{}, nil
	}
	var e exportDocument
	d := json.NewDecoder(bytes.NewReader(document))
	d.DisallowUnknownFields()
	if err := d.Decode(&e); err != nil {
		return Set{}, replica.Invalid("accounts", "are not in an export format that this ringd can read: %.200s",
			err.Error())
	}
	if e.Format != exportFormat {
		return Set{}, replica.Invalid("accounts", "were exported in format version %d, but this ringd reads only version %d", e.Format, exportFormat)
	}
	s := Set{Users: e.Users, Roles: e.Roles, Revoked: e.Revoked}
	return s, s.Check()
}

// Import adds the users and roles of another Set.
type Import struct {
	From Set `json:"from"`
	// Overwrite replaces users and roles that exist already. Without it, they stay as they are.
	Overwrite bool `json:"overwrite,omitempty"`
}

func (s *Set) add(c Import) {
	// A user who stays as it is also keeps its certificates.
	revoked := Revocations{Until: maps.Clone(c.From.Revoked.Until), Floor: c.From.Revoked.Floor}
	maps.DeleteFunc(revoked.Until, func(name string, _ int64) bool {
		return s.HasUser(name) && !(c.Overwrite && c.From.HasUser(name))
	})
	for name := range c.From.Users {
		if !s.HasUser(name) {
			s.Revoked = s.Revoked.Taken(name)
		}
	}
	merge(s.Users, c.From.Users, c.Overwrite)
	merge(s.Roles, c.From.Roles, c.Overwrite)
	if !revoked.IsZero() {
		s.Revoked = s.Revoked.merged(revoked, s.HasUser)
	}
}

func merge[T any](into, from map[string]T, overwrite bool) {
	for name, e := range from {
		if _, exists := into[name]; overwrite || !exists {
			into[name] = e
		}
	}
}
