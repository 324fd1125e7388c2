package records

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// MessageRules are RestoreRules that keep a repeated restore from sending an entity's messages again.
type MessageRules interface {
	// Stamped returns saved, a value from a backup, with a note that it was restored. It reports false
	// if saved is not an entity with timers or outgoing messages.
	Stamped(saved []byte) (value []byte, ok bool)
	// IsRepeated reports whether present, the key's current value, comes from a restore that ran after
	// the backup of the stamped value. The entity may then have sent that value's messages.
	IsRepeated(present, stamped []byte) bool
}

// stampMessages returns r with MessageRules.Stamped applied to the values in the given buckets, if they
// have room for it.
func (s *Service) stampMessages(r *ringdv1.RestoreRequest, buckets []string) *ringdv1.RestoreRequest {
	rules, ok := s.rules.(MessageRules)
	if !ok || len(buckets) == 0 {
		return r
	}
	r = proto.CloneOf(r)
	for _, record := range r.Records {
		if len(record.Siblings) != 1 || !slices.Contains(buckets, string(record.Key.GetBucket())) {
			continue
		}
		value, ok := rules.Stamped(record.Siblings[0].Value)
		if ok && len(value) <= s.member.State().Settings.ValueBytesMax {
			record.Siblings[0].Value = value
		}
	}
	return r
}

// lacksOnlyStamp reports whether present, a key's current value, is the value that the backup had before
// it was stamped.
func (s *Service) lacksOnlyStamp(present, stamped []byte) bool {
	rules, hasMessages := s.rules.(MessageRules)
	if !hasMessages {
		return false
	}
	value, ok := rules.Stamped(present)
	return ok && bytes.Equal(value, stamped)
}

// revived is RestoreRules.Revived, except that an entity stays deleted if an earlier restore has brought
// it. A restore that overwrites also resets the receivers of its messages, so it brings the entity again.
func (s *Service) revived(present, saved []byte, overwrite bool) (value []byte, ok bool) {
	rules, hasMessages := s.rules.(MessageRules)
	if hasMessages && !overwrite && rules.IsRepeated(present, saved) {
		return nil, false
	}
	return s.rules.Revived(present, saved)
}
