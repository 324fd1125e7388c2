package state

import "github.com/ringd/ringd/replica"

// CapabilityReceipts says that a member looks up the receipt of a request with an idempotency key.
const CapabilityReceipts = capabilityWire8

// ReceiptsBucket is the bucket of FeedGroupsType that has the receipts of requests with idempotency keys. The other
// buckets are named after groups, whose names have at most 64 bytes.
const ReceiptsBucket = "receipts-of-idempotency-keys-under-a-name-that-is-too-long-for-a-group"

// CheckKeepsReceipts returns an error that says why the cluster can't keep receipts, or nil if it can.
func (s *State) CheckKeepsReceipts() error {
	if t, exists := s.BucketTypes[FeedGroupsType]; exists && !t.Linearizable {
		return replica.Errorf(replica.KindPrecondition, "the bucket type %q is not strict: delete it, so that the cluster can create its own", t.Name)
	}
	return s.checkAllHave(CapabilityReceipts, "that does not remember idempotency keys")
}
