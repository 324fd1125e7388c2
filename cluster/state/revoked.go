package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A removal that an operator has ordered revokes the certificates that were issued for the name until
// then. A member that leaves by itself, or is removed automatically, may come back with its certificate.
// DESIGN.md of package account has the reasons.

// Certificate is what a verified certificate says about the members that may use it.
type Certificate struct {
	// Names are names of members. One that ends in "*" stands for all names with that prefix.
	Names  []string
	Issued time.Time
}

// hasPattern reports whether c also serves members that are not known yet. No removal revokes such a certificate.
func (c Certificate) hasPattern() bool {
	return slices.ContainsFunc(c.Names, func(name string) bool { return strings.HasSuffix(name, "*") })
}

// CheckNotRevoked returns an error if c is revoked for the member with the given name. If name is empty,
// c has to be revoked for all its names. s may be nil.
func (s *State) CheckNotRevoked(c Certificate, name string) (err error) {
	if s == nil || s.Revoked.IsZero() || c.hasPattern() {
		return nil
	}
	for _, own := range c.Names {
		if name != "" && own != name {
			continue
		}
		until, isRevoked := s.Revoked.Revokes(own, c.Issued, s.isNameInUse)
		if !isRevoked {
			return nil
		}
		err = fmt.Errorf(`the certificate of member %q is revoked, because it dates from %s, and a member was removed or replaced since: issue one that dates from after %s, as with "ringctl cert member"`,
			own, c.Issued.UTC().Format(time.RFC3339), until.Format(time.RFC3339))
	}
	return err
}

func (s *State) isNameInUse(name string) bool {
	for _, m := range s.Members {
		if !m.Gone && m.OwnName() == name {
			return true
		}
	}
	return false
}

// CheckCanRevoke returns an error of KindPrecondition if the cluster uses certificates, and a removal can't
// revoke them yet.
func (s *State) CheckCanRevoke() error {
	if !s.Has(CapabilityTLSOnly) {
		return nil
	}
	return s.checkAllHave(capabilityRevocations, "that can't revoke certificates")
}

// Revoking returns c with RevokesUntil set to at least now, if c carries out an operator's removal.
func (s *State) Revoking(c Command, now time.Time) Command {
	if s != nil && s.Has(capabilityRevocations) && s.isOrderedRemoval(c) {
		c.RevokesUntil = max(c.RevokesUntil, now.UnixMilli())
	}
	return c
}

func (s *State) isOrderedRemoval(c Command) bool {
	switch {
	case c.ChangeAccounts != nil:
		return c.ChangeAccounts.RemoveUser != nil
	case c.RemoveMember != nil:
		return c.RemoveMember.IsOrdered || c.RevokesUntil != 0 || s.Members[c.RemoveMember.ID].Dismissed
	case c.GiveUp != nil:
		return s.Members[c.GiveUp.ID].Dismissed
	case c.CommitPlan != nil:
		return slices.ContainsFunc(slices.Collect(maps.Values(s.Staged)), Change.dismisses)
	}
	return false
}

// dismisses reports whether c is an operator's order that a member has to go.
func (c Change) dismisses() bool { return !c.Own && (c.Leave || c.Remove) }

// Admitting returns the command that adds m, which has presented the certificate c. If m replaces a
// member of its name, the command revokes the earlier certificates of that name. So the operator
// decides whether the lost disk's certificate lives on, by giving it to m or not.
func (s *State) Admitting(m Member, c Certificate) Command {
	command := Command{AddMember: &AddMember{Member: m}}
	if !s.Has(capabilityRevocations) || !m.Has(capabilityRevocations) || len(c.Names) == 0 || c.hasPattern() {
		return command
	}
	for id, other := range s.Members {
		if id != m.ID && other.OwnName() == m.Name && other.Name != m.Name {
			command.RevokesUntil = c.Issued.UnixMilli() - 1
		}
	}
	return command
}

// revoke carries out c.RevokesUntil. The rest of c has led from before to s.
func (s *State) revoke(before *State, c Command) error {
	if c.RevokesUntil == 0 {
		return nil
	}
	if err := s.checkAllHave(capabilityRevocations, "that can't revoke certificates"); err != nil {
		return err
	}
	switch {
	case c.ChangeAccounts != nil && c.ChangeAccounts.RemoveUser != nil:
		accounts := s.AccountSet()
		accounts.Revoked = accounts.Revoked.With(*c.ChangeAccounts.RemoveUser, c.RevokesUntil, accounts.HasUser)
		s.Accounts = &accounts
	case c.AddMember != nil:
		s.Revoked = s.Revoked.With(c.AddMember.Member.Name, c.RevokesUntil, s.isNameInUse)
	case c.RemoveMember != nil:
		s.dismiss(before.Members[c.RemoveMember.ID], c.RevokesUntil)
	case c.GiveUp != nil:
		s.dismiss(before.Members[c.GiveUp.ID], c.RevokesUntil)
	case c.CommitPlan != nil:
		for _, id := range slices.SortedFunc(maps.Keys(before.Staged), ring.MemberID.Compare) {
			if before.Staged[id].dismisses() {
				s.dismiss(before.Members[id], c.RevokesUntil)
			}
		}
	default:
		return replica.Invalid("revokes_until", "is set in a command that removes nobody")
	}
	return nil
}

// dismiss revokes the certificates of m, unless a successor has its name. A member that is leaving
// still needs them, so it is only marked.
func (s *State) dismiss(m Member, until int64) {
	if present, ok := s.Members[m.ID]; ok && present.Leaving {
		present.Dismissed = true
		s.Members[m.ID] = present
	} else if !s.isNameInUse(m.OwnName()) {
		s.Revoked = s.Revoked.With(m.OwnName(), until, s.isNameInUse)
	}
}

// usesRevocations reports whether s has fields that need capabilityRevocations.
func (s *State) usesRevocations() bool {
	isDismissed := func(m Member) bool { return m.Dismissed }
	return !s.Revoked.IsZero() || !s.AccountSet().Revoked.IsZero() ||
		slices.ContainsFunc(slices.Collect(maps.Values(s.Members)), isDismissed)
}
