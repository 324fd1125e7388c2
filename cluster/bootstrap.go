package cluster

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"uuid"

	"github.com/ringd/ringd/cluster/state"
)

// bootstrap creates a cluster whose only member is this one.
func (f *bootstrapper) bootstrap() error {
	var seed [8]byte
	secret := make([]byte, state.SecretBytes)
	_, _ = rand.Read(seed[:]) // never fails: it ends the process instead
	_, _ = rand.Read(secret)
	hashSeed := cmp.Or(f.config.HashSeed, binary.BigEndian.Uint64(seed[:]))
	s, err := state.New(uuid.New().String(), secret, hashSeed, f.config.Partitions, f.config.Replicas, f.member())
	if err != nil {
		return err
	}
	s.Accounts = f.config.Accounts
	if err := s.CheckFitsAccounts(f.member()); err != nil {
		return err
	}
	if s.NeedsGossipKey() {
		s.GossipKeys = state.FirstGossipKeys(newGossipKey())
	}
	if err := f.serve(s); err != nil {
		return err
	}
	return f.config.Dir.SetCluster(s.ClusterID, true)
}
