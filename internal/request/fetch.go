package request

import (
	"context"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

func (c *Core) fetch(ctx context.Context, r *ringdv1.FetchRequest) (*ringdv1.FetchResponse, error) {
	of, err := c.check.DataObjectFrom(ctx, r.Key)
	if err != nil {
		return nil, err
	}
	fields, kind, err := of.FieldsFrom(r.Fields)
	if err != nil {
		return nil, err
	}
	o := replica.Options{Sloppy: checks.TriFrom(r.Sloppy)}
	if err := checks.ParseQuorumFields(checks.QuorumField{Name: "r", From: r.R, To: &o.R}, checks.QuorumField{Name: "pr", From: r.Pr, To: &o.PR}); err != nil {
		return nil, err
	}
	o.Timeout, err = checks.TimeoutFrom(r.Timeout)
	if err != nil {
		return nil, err
	}
	if r.Limit > checks.PageEntriesMax {
		return nil, replica.Invalid("limit", "is %d: use at most %d", r.Limit, checks.PageEntriesMax)
	}
	if r.Element != nil {
		if kind != crdt.Set && kind != crdt.GrowSet {
			return nil, replica.Invalid("element", "applies only to sets, and this is a %v", kind)
		}
		out, err := c.fetchElement(ctx, of, crdt.Part{Fields: fields, Member: &crdt.Member{Name: string(r.Element)}}, o)
		if err == nil && r.CountOnly {
			out.Count = uint64(len(out.Entries))
		}
		return out, err
	}
	ctx, cancel := of.Bounded(ctx, o)
	defer cancel()
	p := c.keys.NewPager(of, fields, o)
	p.Range.After = string(r.Cursor)
	if r.Limit > 0 && !r.CountOnly {
		p.Range.Limit = int(r.Limit)
	}
	if p.Range.After != "" && !strings.HasPrefix(p.Range.After, p.Range.Key.Key) {
		return nil, replica.Invalid("cursor", "belongs to another object or field")
	}
	if r.CountOnly {
		return p.Count(ctx, r.Limit > 0)
	}
	read := p.Page
	if of.BucketType.Data.Kind == crdt.Counter {
		read = p.Counter
	}
	out, err := read(ctx)
	if err == nil && !r.WideCounters {
		err = refuseWide(out.Entries)
	}
	return out, err
}

func (c *Core) fetchElement(
	ctx context.Context, of checks.DataObject, part crdt.Part, o replica.Options,
) (*ringdv1.FetchResponse, error) {
	k := of.Part(part)
	found, err := c.member.Get(ctx, replica.Get{Key: k, Options: o})
	if err != nil {
		return nil, err
	}
	out := &ringdv1.FetchResponse{Context: c.check.Seal(k, found.Context)}
	if of.BucketType.Shown(found.Object, c.check.ExpiredBy()).Live() {
		out.Entries = []*ringdv1.Entry{{
			Fields:       checks.FieldsTo(part.Fields),
			Value:        &ringdv1.Entry_Element{Element: []byte(part.Member.Name)},
			Context:      out.Context,
			ExpiryUnixMs: found.Object.PartExpiry(),
		}}
	}
	return out, nil
}

// refuseWide returns an error if a count does not fit into an int64. It is for clients that can't
// read larger counts.
func refuseWide(entries []*ringdv1.Entry) error {
	for _, e := range entries {
		if wide := e.GetWideCounter(); wide != "" {
			return replica.Invalid("counter",
				"is at %s, which does not fit into a 64-bit integer, and this client can't read larger counts: subtract from it, or read it with a newer client", wide)
		}
	}
	return nil
}
