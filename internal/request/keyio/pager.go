package keyio

import (
	"context"
	"iter"
	"math/big"
	"slices"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// CRDTPager reads the stored parts of a CRDT, such as a set's elements, in order and page by page.
type CRDTPager struct {
	keys    *KeyAccessor
	of      checks.DataObject
	options replica.Options
	// Range selects the parts. The caller may adjust it before reading.
	Range replica.Parts
	now   int64 // expiry cutoff, in Unix milliseconds
}

// NewPager returns a pager at the first part of an object, or of the map field at the given path.
func (ks *KeyAccessor) NewPager(of checks.DataObject, fields []crdt.Field, o replica.Options) *CRDTPager {
	return &CRDTPager{
		keys:    ks,
		of:      of,
		options: o,
		now:     ks.check.ExpiredBy(),
		Range:   replica.Parts{Key: of.Part(crdt.Part{Fields: fields}), Limit: checks.PageEntriesMax},
	}
}

// Pages iterates over the pages of p.Range, without the parts that have expired. The caller may
// change p.Range.Limit between pages.
func (p *CRDTPager) Pages(ctx context.Context) iter.Seq2[quorum.Parts, error] {
	return ordered.PartPages(p.Range, func(ask replica.Parts) (quorum.Parts, error) {
		ask.Limit = p.Range.Limit
		return p.readPage(ctx, ask)
	})
}

func (p *CRDTPager) readPage(ctx context.Context, ask replica.Parts) (quorum.Parts, error) {
	page, err := p.keys.member.Parts(ctx, ask, p.options)
	p.now = p.keys.check.ExpiredByAfterRead(p.now)
	page.Parts = slices.DeleteFunc(page.Parts, func(part quorum.Part) bool {
		return !p.of.BucketType.Shown(part.Object, p.now).Live()
	})
	return page, err
}

// Count returns the number of entries in the CRDT, or only in its next page if onePage is set. A
// counter is one entry, however many records it has.
func (p *CRDTPager) Count(ctx context.Context, onePage bool) (*ringdv1.FetchResponse, error) {
	if p.of.BucketType.Data.Kind == crdt.Counter {
		counter, err := p.Counter(ctx)
		if err != nil {
			return nil, err
		}
		return &ringdv1.FetchResponse{Count: uint64(len(counter.Entries))}, nil
	}
	out := new(ringdv1.FetchResponse)
	p.Range.Heads = true
	for page, err := range p.Pages(ctx) {
		if err != nil {
			return nil, err
		}
		out.Count += uint64(len(page.Parts))
		if onePage && !page.Done {
			out.Cursor = []byte(page.Through)
			break
		}
	}
	return out, nil
}

// Page reads as many entries as the client asked for.
func (p *CRDTPager) Page(ctx context.Context) (*ringdv1.FetchResponse, error) {
	out := new(ringdv1.FetchResponse)
	limit, bytes := p.Range.Limit, 0
	for page, err := range p.Pages(ctx) {
		if err != nil {
			return nil, err
		}
		for i, part := range page.Parts {
			e, err := p.entry(part)
			if err != nil {
				return nil, err
			}
			out.Entries = append(out.Entries, e)
			bytes += proto.Size(e)
			// If the replicas differ, merging their pages may yield more parts than were requested.
			full := len(out.Entries) == limit || bytes >= checks.PageBytes
			if full && (!page.Done || i+1 < len(page.Parts)) {
				out.Cursor = []byte(part.Name)
				return out, nil
			}
		}
		p.Range.Limit = limit - len(out.Entries)
	}
	return out, nil
}

// Counter reads a counter and returns its value as one entry.
func (p *CRDTPager) Counter(ctx context.Context) (*ringdv1.FetchResponse, error) {
	read, err := p.ReadCounter(ctx)
	if err != nil {
		return nil, err
	}
	e := new(ringdv1.Entry)
	switch {
	case read.Plain != nil:
		if e, err = p.entry(*read.Plain); err != nil {
			return nil, err
		}
	case read.Records.Empty():
		return new(ringdv1.FetchResponse), nil
	}
	SetCounter(e, new(big.Int).Add(read.Records.Total(), CounterOf(e)))
	return &ringdv1.FetchResponse{Entries: []*ringdv1.Entry{e}}, nil
}

// ReadCounter reads a counter.
func (p *CRDTPager) ReadCounter(ctx context.Context) (read *quorum.CounterRead, err error) {
	read = new(quorum.CounterRead)
	for step := quorum.ReadLatest; step != quorum.CounterComplete; {
		if step, err = p.counterStep(ctx, read, step); err != nil {
			return nil, err
		}
	}
	return read, nil
}

// counterStep performs one step of reading a counter: it reads its latest increments, the sum of
// its folded (compacted) increments, or all of its parts. It returns the next step.
func (p *CRDTPager) counterStep(
	ctx context.Context, read *quorum.CounterRead, step quorum.CounterStep,
) (quorum.CounterStep, error) {
	switch step {
	case quorum.ReadLatest:
		page, err := p.readPage(ctx, read.Latest(p.Range.Key))
		if err != nil {
			return 0, err
		}
		return read.AddLatest(page)
	case quorum.ReadFolded:
		found, err := p.keys.member.Get(ctx, replica.Get{Key: p.of.Part(crdt.Folded()), Options: p.options})
		if err != nil {
			return 0, err
		}
		return read.AddFolded(found.Object)
	}
	p.Range.After = "" // a sum needs all parts, whatever the client's cursor says
	for page, err := range p.Pages(ctx) {
		if err == nil {
			step, err = read.AddPage(page)
		}
		if err != nil {
			return 0, err
		}
	}
	return step, nil
}

// entry translates a part to the entry that the client sees.
func (p *CRDTPager) entry(part quorum.Part) (*ringdv1.Entry, error) {
	e, err := EntryOf(p.of.BucketType.Data, part, p.now)
	if err != nil {
		return nil, err
	}
	k := p.Range.Key
	k.Key = part.Name
	e.Context = p.keys.check.Seal(k, causal.Context{Seen: part.Object.Context})
	e.ExpiryUnixMs = part.Object.PartExpiry()
	return e, nil
}

// EntryOf converts a stored part of a CRDT to an Entry with its field path and value. Values that
// have expired by the given time, in Unix milliseconds, are ignored.
func EntryOf(data replica.DataType, part quorum.Part, now int64) (*ringdv1.Entry, error) {
	_, name, err := crdt.CutObject(part.Name)
	if err != nil {
		return nil, err
	}
	named, err := crdt.ParsePart(name)
	if err != nil {
		return nil, err
	}
	siblings := part.Object.Current(now).Siblings
	e := &ringdv1.Entry{Fields: checks.FieldsTo(named.Fields)}
	switch named.Kind(data.Kind) {
	case crdt.Set, crdt.GrowSet:
		e.Value = &ringdv1.Entry_Element{Element: []byte(named.Member.Name)}
	case crdt.Counter:
		sum, err := crdt.Count(part.Object, now)
		if err != nil {
			return nil, err
		}
		SetCounter(e, sum.Total())
	case crdt.Register:
		e.Value = &ringdv1.Entry_Register{Register: crdt.Latest(siblings)}
	case crdt.Flag:
		e.Value = &ringdv1.Entry_Flag{Flag: crdt.IsEnabled(siblings, data.DisableWins)}
	case crdt.HyperLogLog:
		n, err := crdt.Cardinality(siblings)
		if err != nil {
			return nil, err
		}
		e.Value = &ringdv1.Entry_Cardinality{Cardinality: n}
	}
	return e, nil
}

// SetCounter sets the value of an entry to a count.
func SetCounter(e *ringdv1.Entry, count *big.Int) {
	e.Value = &ringdv1.Entry_Counter{Counter: count.Int64()}
	if !count.IsInt64() {
		e.Value = &ringdv1.Entry_WideCounter{WideCounter: count.String()}
	}
}

// CounterOf returns the count that SetCounter set in an entry.
func CounterOf(e *ringdv1.Entry) *big.Int {
	if wide, ok := new(big.Int).SetString(e.GetWideCounter(), 10); ok {
		return wide
	}
	return big.NewInt(e.GetCounter())
}
