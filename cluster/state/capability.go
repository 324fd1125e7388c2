package state

import (
	"slices"
	"strings"

	"github.com/ringd/ringd/replica"
)

// Capability names a feature that a release of ringd has and an earlier one lacks. The members use
// the feature once all of them have it: see DESIGN.md of package cluster. A few capabilities depend
// on a member's flags instead.
type Capability string

// ReleaseCapabilities are the names that every member announces. Release 0.8 refuses a member without
// them, and so do the checks in replay.go. The list must not grow: of its capabilitiesBytesMax bytes,
// 900 are reserved for the names of the member's services.
const ReleaseCapabilities Capabilities = "accounts,compared,copies,data-types,feeds,gossip-keys,groups,moves,rates,shed,strict-keys,w9,wire-7,wire-8"

// Capabilities that depend on a member's flags.
const (
	// CapabilityTLSOnly means that a member was started to accept only TLS. A member without this
	// capability can't enforce accounts, because it can't tell other members from callers that pose
	// as members.
	CapabilityTLSOnly Capability = "tls-only"
	// CapabilityExposed means that a member was started without --insecure, although other hosts
	// can reach it. Such a member requires authentication to stay enabled.
	CapabilityExposed Capability = "exposed"
)

// release09 stands for all capabilities added in release 0.9. No member announces it, because it follows
// from wire version 12: see Member.Has.
const release09 Capability = "w12"

// Capabilities added in release 0.9. Those of earlier releases are in replay.go.
const (
	// CapabilityHandlerIDs means that a member gives each handler of a service its own request id.
	CapabilityHandlerIDs = release09
	// CapabilityOrphans means that a member answers replica.FindStrays, and that its salvage heeds marks.
	CapabilityOrphans = release09
	// CapabilitySweepsLosers means that a member keeps the winner of last-write-wins when it coordinates
	// a replica.SweepSibling.
	CapabilitySweepsLosers = release09
	// CapabilityTrimTrees means that a member answers replica.TrimTrees.
	CapabilityTrimTrees = release09
	// capabilityWindowRaises means that a member can read State.WindowRaises and Command.WindowRaisedAt.
	capabilityWindowRaises = release09
	// capabilityRevocations means that a member ends certificates with their users and members, and grants
	// with their bucket types.
	capabilityRevocations = release09
	// capabilityCompoundIndexes means that a member keeps indexes of several fields.
	capabilityCompoundIndexes = release09
	// CapabilityJointWrites means that a member can read and accept the states that joint writes make.
	CapabilityJointWrites = release09
	// CapabilityPurges means that a member can read Settings.PurgeEvery, and compact the pages of Redis keys.
	CapabilityPurges = release09
)

// Capabilities is a sorted, comma-separated list of capability names.
type Capabilities string

// capabilitiesBytesMax is the length of the longest Capabilities that a member may have.
const capabilitiesBytesMax = 1024

// Names returns the capability names as a slice.
func (c Capabilities) Names() []string {
	if c == "" {
		return nil
	}
	return strings.Split(string(c), ",")
}

// With returns c with the given capability added.
func (c Capabilities) With(more Capability) Capabilities {
	names := append(c.Names(), string(more))
	slices.Sort(names)
	return Capabilities(strings.Join(slices.Compact(names), ","))
}

// Has reports whether c contains the given capability.
func (c Capabilities) Has(one Capability) bool {
	for name := range strings.SplitSeq(string(c), ",") { // must not allocate: State.Has calls this for every member
		if name == string(one) {
			return one != ""
		}
	}
	return false
}

// Validate returns an error of KindInvalid if c is too long or out of order. It accepts names that
// this release does not know, because later releases have more of them.
func (c Capabilities) Validate() error {
	if len(c) > capabilitiesBytesMax {
		return replica.Invalid("capabilities", "have %d bytes: use at most %d", len(c), capabilitiesBytesMax)
	}
	names := c.Names()
	for i, name := range names {
		if name == "" || (i > 0 && names[i-1] >= name) {
			return replica.Invalid("capabilities", "are %q: use a sorted, comma-separated list of names", c)
		}
	}
	return nil
}

// Has reports whether the member has the capability c.
func (m Member) Has(c Capability) bool {
	switch c {
	case release06:
		return m.WireVersion >= 10
	case release07:
		return m.WireVersion >= 11
	case release09:
		return m.WireVersion >= 12
	}
	return m.Capabilities.Has(c)
}

// Has reports whether all members have the capability c, except for those that are permanently lost.
func (s *State) Has(c Capability) bool {
	for _, m := range s.Members {
		if !m.Gone && !m.Has(c) {
			return false
		}
	}
	return true
}

// WireVersion returns the highest version of the protocol between members that all members speak.
// It ignores members that are permanently lost. Two members may use a higher version with each
// other, if both know it.
func (s *State) WireVersion() uint32 {
	lowest := uint32(0)
	for _, m := range s.Members {
		if !m.Gone && (lowest == 0 || m.WireVersion < lowest) {
			lowest = m.WireVersion
		}
	}
	return lowest
}
