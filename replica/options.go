package replica

import (
	"time"

	"github.com/ringd/ringd/replica/crdt"
)

// Return says what a write returns besides its context.
type Return uint8

// What a write may return.
const (
	ReturnNothing Return = iota
	ReturnHead           // the object without values
	ReturnBody           // the object as it is after the write
)

// Tri is a boolean request option that may be left unset, in which case the bucket type's default
// applies.
type Tri uint8

// The values of Tri.
const (
	Default Tri = iota // as the bucket type says
	On
	Off
)

func (t Tri) or(def bool) bool {
	if t == Default {
		return def
	}
	return t == On
}

// Options are a request's quorum options and timeout. A field that is zero gets the default of the bucket type.
type Options struct {
	R, W, PR, PW, DW Count
	Sloppy           Tri
	RepairBlocking   Tri
	Timeout          time.Duration
}

// Quorums are the options of a request as plain numbers, after Resolve has applied the defaults.
//
// Invariant: 1 <= R,W <= N; 0 <= PR,PW,DW <= N; R >= PR; W >= PW, DW.
type Quorums struct {
	N, R, W, PR, PW, DW int
	Sloppy              bool
	RepairBlocking      bool
	LastWriteWins       bool
	HasParts            bool // the bucket type has a data type
	Everywhere          bool // n=all; N is the number of owners
	Linearizable        bool // the bucket type is strict; all counts are a majority
	Timeout             time.Duration
}

// Resolve applies the defaults of the bucket type to o and checks the result. The error is of
// KindInvalid and names the field. As in Riak, r is raised to pr, and w to pw and dw.
func Resolve(t BucketType, o Options) (Quorums, error) {
	q := Quorums{
		N:              t.N,
		Sloppy:         o.Sloppy.or(t.Sloppy()),
		RepairBlocking: o.RepairBlocking.or(t.RepairBlocking),
		LastWriteWins:  t.LastWriteWins,
		HasParts:       t.Data.Kind != crdt.None,
		Everywhere:     t.Everywhere,
		Timeout:        o.Timeout,
	}
	if q.Timeout == 0 {
		q.Timeout = t.Time
	}
	if q.Timeout < 0 {
		return Quorums{}, Invalid("timeout", "the timeout is %v: it has to be above 0", q.Timeout)
	}
	for _, f := range []struct {
		name      string
		asked     Count
		byDefault Count
		least     int
		to        *int
	}{
		{"r", o.R, t.R, 1, &q.R},
		{"w", o.W, t.W, 1, &q.W},
		{"pr", o.PR, t.PR, 0, &q.PR},
		{"pw", o.PW, t.PW, 0, &q.PW},
		{"dw", o.DW, t.DW, 0, &q.DW},
	} {
		c := f.asked
		if c == Unset {
			c = f.byDefault
		}
		got := c.Resolve(t.N)
		if c == Unset || got < f.least || got > t.N {
			return Quorums{}, Invalid(f.name, "%s is %v, and bucket type %q has n=%d: use %d to %d, quorum or all",
				f.name, c, t.Name, t.N, f.least, t.N)
		}
		*f.to = got
	}
	// w is raised to dw below. So cap a default dw, or it would override the request's explicit w.
	if o.DW == Unset && o.W != Unset && q.DW > q.W {
		q.DW = q.W
	}
	q.R = max(q.R, q.PR)
	q.W = max(q.W, q.PW, q.DW)
	if t.Linearizable {
		return q.strict(t.Name)
	}
	return q, nil
}

// strict returns the quorums of a request for a strict key. A request that asks for less than a
// majority gets a majority. One that asks for more is refused, because it would get less than it
// asked for.
func (q Quorums) strict(typeName string) (Quorums, error) {
	majority := Quorum.Resolve(q.N)
	const why = "bucket type %q is strict, so its requests wait for a majority of the owners: leave it unset"
	switch {
	case q.Sloppy:
		return Quorums{}, Invalid("sloppy", why, typeName)
	case q.R > majority:
		return Quorums{}, Invalid("r", why, typeName)
	case q.W > majority:
		return Quorums{}, Invalid("w", why, typeName)
	}
	return Quorums{
		N:            q.N,
		R:            majority,
		W:            majority,
		PR:           majority,
		PW:           majority,
		DW:           majority,
		Linearizable: true,
		Timeout:      q.Timeout,
	}, nil
}
