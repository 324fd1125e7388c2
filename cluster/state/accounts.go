package state

import (
	"slices"
	"strings"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/replica"
)

// AccountSet returns the cluster's accounts, which are empty if it never had any.
func (s *State) AccountSet() account.Set {
	if s.Accounts == nil {
		return account.Set{}
	}
	return *s.Accounts
}

// AccountsToExport returns the accounts without the grants that earlier releases have left on deleted
// bucket types. Another cluster does not know of the deletions, so they would open new types there.
func (s *State) AccountsToExport() account.Set {
	accounts := s.AccountSet()
	for name := range s.DeletedTypes {
		if _, exists := s.BucketTypes[name]; !exists && name != RedisType && accounts.HasGrantsOn(name) {
			accounts = accounts.WithoutGrantsOn(name)
		}
	}
	return accounts
}

func (s *State) changeAccounts(c account.Change) error {
	if c.Import != nil && !c.Import.From.Revoked.IsZero() {
		if err := s.checkAllHave(capabilityRevocations, "that can't revoke certificates"); err != nil {
			return err
		}
	}
	next, err := s.AccountSet().Apply(c)
	if err != nil {
		return err
	}
	if plain := s.membersWhere(CapabilityTLSOnly, false); next.Enabled && plain != "" {
		return replica.Errorf(replica.KindPrecondition,
			"members that accept connections without TLS can't enforce accounts: first restart %s with --tls-dir, and without --tls-transition", plain)
	}
	if exposed := s.membersWhere(CapabilityExposed, true); c.Enable != nil && !next.Enabled && exposed != "" {
		return replica.Errorf(replica.KindPrecondition,
			"without accounts, everybody on the network could do anything: if that is intended, first restart %s with --insecure", exposed)
	}
	s.Accounts = &next
	return nil
}

// endGrants carries out Command.EndsGrants. The rest of the command has led from before to s.
func (s *State) endGrants(before *State) error {
	for _, name := range s.typesWithStaleGrants(before) {
		s.Accounts = new(s.Accounts.WithoutGrantsOn(name))
	}
	s.HasEndedGrants = true
	return s.checkAllHave(capabilityRevocations, "that keeps the grants on deleted bucket types")
}

// typesWithStaleGrants returns the names of the bucket types that have grants, and were deleted or created
// again since before. Release 0.8 leaves the grants at a deletion, and they would open the new type.
func (s *State) typesWithStaleGrants(before *State) (names []string) {
	for name := range s.DeletedTypes {
		_, existed := before.BucketTypes[name]
		_, exists := s.BucketTypes[name]
		isDeleted := existed && !exists
		isReused := !existed && exists && name != RedisType // Only Redis' type can get grants while it does not exist.
		if (isDeleted || isReused) && s.AccountSet().HasGrantsOn(name) {
			names = append(names, name)
		}
	}
	return names
}

// membersWhere returns the comma-separated names of the members that have the capability c or, if
// the second argument is false, that lack it. It omits members that are permanently lost.
func (s *State) membersWhere(c Capability, has bool) string {
	var names []string
	for _, m := range s.Members {
		if !m.Gone && m.Has(c) == has {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// CheckFitsAccounts returns an error of KindPrecondition if m must not run in this cluster: either
// m can't enforce the cluster's accounts, or m relies on accounts that are off.
func (s *State) CheckFitsAccounts(m Member) error {
	switch enabled := s.AccountSet().Enabled; {
	case enabled && !m.Capabilities.Has(CapabilityTLSOnly):
		return replica.Errorf(replica.KindPrecondition,
			"accounts are on, and member %s would accept connections without TLS: start it with --tls-dir, and without --tls-transition", m.Name)
	case !enabled && m.Capabilities.Has(CapabilityExposed):
		return replica.Errorf(replica.KindPrecondition,
			"other hosts can reach member %s, and accounts are off: begin a new cluster with --admin-password-file, switch accounts on in an existing one with \"ringctl accounts enable\", or allow it with --insecure", m.Name)
	}
	return nil
}

// admitToAccounts applies CheckFitsAccounts to a member that joins or starts. It skips the check if
// the cluster has never had accounts. Such a cluster may include older releases without the check,
// and all members must get the same result from the raft log.
func (s *State) admitToAccounts(m Member) error {
	if s.Accounts == nil {
		return nil
	}
	return s.CheckFitsAccounts(m)
}
