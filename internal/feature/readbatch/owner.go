package readbatch

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// ReadOf returns the read that the receiver of m sends to its vnode for the i-th key.
func ReadOf(m *replica.Reads, i int) replica.Read {
	return replica.Read{Key: m.Keys[i].Key, Full: m.Keys[i].Full, BytesMax: m.BytesMax}
}

// ReportOf converts a vnode's answer into the report for one key of m.
func ReportOf(m *replica.Reads, answer replica.Message) replica.KeyReport {
	a, ok := answer.(replica.ReadAnswer)
	if !ok {
		return replica.KeyReport{}
	}
	if len(a.Object) > m.BytesMax {
		a.Object = nil
	}
	return replica.KeyReport{
		Answered: true, Voted: a.Voted, Object: a.Object,
		Accepted: causal.BallotsOf(a.Context, m.Class).Accepted, Merged: causal.BallotsOf(a.Seen, m.Class).Accepted,
	}
}
