package records

import (
	"cmp"
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/register"
)

// This file has the linearizable reads of a scan, which let a backup include each transaction
// entirely or not at all.

// scanKeysMax limits the length of ScanRequest.keys, because the values of all those keys are held
// in memory at once.
const scanKeysMax = 16

// readKeys returns the backup records of the keys listed in r.Keys.
func (p *scanPage) readKeys(ctx context.Context, r *ringdv1.ScanRequest) (*ringdv1.ScanResponse, error) {
	if !p.bucketType.Linearizable || len(r.Bucket) > 0 || len(r.Keys) > scanKeysMax {
		return nil, replica.Invalid("keys",
			"can't be scanned: name at most %d keys, use a strict bucket type, and leave the request's bucket empty", scanKeysMax)
	}
	keys := make([]replica.Key, len(r.Keys))
	for i, k := range r.Keys {
		keys[i] = checks.UncheckedKey(k)
		if keys[i].Type != p.bucketType.Name || keys[i].Bucket == "" || keys[i].Key == "" {
			return nil, replica.Invalid("keys", "an entry has an empty bucket or key, or a bucket type other than the request's")
		}
	}
	found := make([]quorum.Result, len(keys))
	errs := make([]error, len(keys))
	p.service.workers.Each(len(keys), func(i int) {
		found[i], errs[i] = p.service.member.Get(ctx, replica.Get{Key: keys[i]})
	})
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	p.now = p.service.check.ExpiredByAfterRead(p.now)
	for i, k := range keys {
		p.partition = p.service.member.State().Partition(k)
		before := len(p.records)
		through, err := p.addValues(k.Bucket, []quorum.Part{{Name: k.Key, Object: found[i].Object}})
		if err != nil {
			return nil, err
		}
		if len(p.records) == before {
			p.add(k.Bucket, k.Key, &ringdv1.Record{Deleted: true})
		}
		if through != "" {
			return &ringdv1.ScanResponse{
				Records: p.records,
				Cursor:  &ringdv1.ScanCursor{Bucket: []byte(k.Bucket), After: []byte(through)},
			}, nil
		}
	}
	return &ringdv1.ScanResponse{Records: p.records}, nil
}

// confirmUnsettled returns the objects of a page, rereading linearizably those involved in a
// transaction. The newest state at one owner may be a commit that Paxos never chooses.
func (p *scanPage) confirmUnsettled(ctx context.Context, bucket string, page quorum.Parts) ([]quorum.Part, error) {
	if !p.bucketType.Linearizable {
		return page.Parts, nil
	}
	objects := slices.Concat(page.Parts, page.Unsettled)
	slices.SortFunc(objects, func(a, b quorum.Part) int { return cmp.Compare(a.Name, b.Name) })
	for i, o := range objects {
		k := replica.Key{Type: p.bucketType.Name, Bucket: bucket, Key: o.Name}
		if !register.SpansKeys(k, o.Object) {
			continue
		}
		found, err := p.service.member.Get(ctx, replica.Get{Key: k})
		if err != nil {
			return nil, err
		}
		objects[i].Object = found.Object
	}
	return objects, nil
}
