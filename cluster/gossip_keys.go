package cluster

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net"
	"slices"
	"sync"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/event"
)

// KeyReport describes a member's gossip keys to other members, without revealing the keys.
type KeyReport struct {
	Step state.KeyStep `json:"step"`
	// Fingerprints identify the keys that the member accepts. It encrypts with the first key.
	Fingerprints []string `json:"fingerprints"`
}

// MemberKeys is one member's answer to a request for its gossip key fingerprints.
type MemberKeys struct {
	Member state.Member
	// KeyReport is empty if Err is set.
	KeyReport
	Err error
	// Down is true if the member did not answer, and gossip does not see it either.
	Down bool
}

// keyring returns the keys with which this member gossips now.
func (b *nodeBase) keyring() [][]byte {
	return b.State().GossipKeys.Keyring(b.config.GossipKey)
}

// fingerprint returns a short hash that identifies key without revealing it.
func fingerprint(key []byte) string {
	if len(key) == 0 {
		return "unencrypted"
	}
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:8])
}

func (b *nodeBase) keyReport() KeyReport {
	keys := b.State().GossipKeys
	r := KeyReport{Step: keys.KeyStep}
	for _, key := range keys.Keyring(b.config.GossipKey) {
		r.Fingerprints = append(r.Fingerprints, fingerprint(key))
	}
	return r
}

// GossipKeys asks all members for their gossip keys, except those that are permanently lost. The
// result is sorted by name.
func (n *Node) GossipKeys(ctx context.Context) []MemberKeys { return n.keys.askAll(ctx) }

func (k *keyRotation) askAll(ctx context.Context) []MemberKeys {
	var out []MemberKeys
	for _, m := range k.State().Members {
		if !m.Gone {
			out = append(out, MemberKeys{Member: m})
		}
	}
	slices.SortFunc(out, func(a, b MemberKeys) int { return cmp.Compare(a.Member.Name, b.Member.Name) })
	alive := k.peers.alive()
	var all sync.WaitGroup
	for i := range out {
		all.Go(func() {
			m := &out[i]
			m.KeyReport, m.Err = k.askForKeys(ctx, m.Member)
			m.Down = m.Err != nil && !alive[m.Member.ID]
		})
	}
	all.Wait()
	return out
}

func (k *keyRotation) askForKeys(ctx context.Context, m state.Member) (KeyReport, error) {
	if m.ID == k.id {
		return k.keyReport(), nil
	}
	addr, ok := k.peers.resolve(m.ID)
	if !ok {
		return KeyReport{}, errors.New("the member's address is not known")
	}
	a, err := k.ask(ctx, addr, callKeys, callRequest{})
	if err != nil {
		return KeyReport{}, err
	}
	if a.From != m.ID {
		return KeyReport{}, errors.New("another member answered at the member's last known address")
	}
	return a.Keys, nil
}

// logKeySource logs an event if the configured gossip key is ignored, if gossip is unencrypted
// although TLS is required, or if the key may be sent without TLS.
func (b *nodeBase) logKeySource() {
	keys := b.State().GossipKeys
	if keys.Stage == state.KeyAlone && len(b.config.GossipKey) > 0 {
		event.GossipKeyFlagIgnored.Report(b.log, "fingerprint", fingerprint(keys.Key))
	}
	requiresTLS := b.config.Capabilities.Has(state.CapabilityTLSOnly)
	if requiresTLS && keys.Rotation == 0 && len(b.config.GossipKey) == 0 {
		event.GossipUnencrypted.Report(b.log)
	}
	if keys.Rotation > 0 && !requiresTLS && !isLoopback(b.config.GRPC) {
		event.GossipKeyExposed.Report(b.log)
	}
}

// isLoopback reports whether addr, a host:port, is a loopback address.
func isLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && (host == "localhost" || net.ParseIP(host).IsLoopback())
}
