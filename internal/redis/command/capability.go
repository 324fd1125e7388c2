package command

import (
	"strings"
	"unicode"
)

// Capabilities is a set of features that older releases lack. A command that requires one is
// refused until all members have it. This package does not know the cluster state, so package store
// maps each capability to a state.Capability.
type Capabilities uint8

const (
	// CapabilityQueues is required for streams, bit commands, blocking commands, MEMORY, and
	// databases numbered FirstWithOneTag or higher. It corresponds to state.CapabilityRedisQueues.
	CapabilityQueues Capabilities = 1 << iota
)

// CapabilitiesIn returns the capabilities of all commands whose names occur as words in text, which
// is typically a script.
func CapabilitiesIn(text string) (needed Capabilities) {
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return !unicode.IsLetter(r) }) {
		if row := Named(word); row != nil {
			needed |= row.Capabilities
		}
	}
	return needed
}

// checkCapabilities fails the call unless all members have the needed capabilities.
func (c *call) checkCapabilities(needed Capabilities) {
	if needed == 0 || c.CheckCapabilities == nil {
		return
	}
	if err := c.CheckCapabilities(needed); err != nil {
		c.fail(OwnRefusal("ERR " + err.Error()))
	}
}
