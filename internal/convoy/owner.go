package convoy

import (
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
)

// ReadOf returns what the receiver of m asks its vnode about the key with the index i.
func ReadOf(m *replica.Reads, i int) replica.Read {
	return replica.Read{Key: m.Keys[i].Key, Full: m.Keys[i].Full, BytesMax: m.BytesMax}
}

// ReportOf returns what the receiver of m reports of a vnode's answer.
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
