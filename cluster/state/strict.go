package state

// CapabilityStrict says that a member can read strict bucket types, and takes part in the protocol of their keys.
const CapabilityStrict Capability = "strict-keys"

// strictSince is the version of the protocol between members that introduced CapabilityStrict.
const strictSince = 6
