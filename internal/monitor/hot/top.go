package hot

import (
	"cmp"
	"maps"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

type row = ringdv1.TopResponse_Row

// Top returns the busiest users, types, keys, collections, buckets, clients and partitions of the last [Window].
// Each list is sorted in the given order, and has at most limit rows.
func (s *Sampler) Top(now time.Time, by ringdv1.TopRequest_Order, limit int) *ringdv1.TopResponse {
	samples, seconds := s.recent(now, Window)
	users := make(rowsByID)
	types := make(rowsByID)
	keys := make(rowsByID)
	collections := make(rowsByID)
	buckets := make(rowsByID)
	clients := make(rowsByID)
	partitions := make(rowsByID)
	out := new(ringdv1.TopResponse)
	for i := range samples {
		x := &samples[i]
		counted := &row{
			RequestsPerSecond: x.weight / seconds, BytesPerSecond: x.weight * float64(x.Bytes) / seconds,
			Siblings: uint32(x.Siblings), LargestBytes: uint64(x.Bytes), WorkPerSecond: x.work() / seconds,
		}
		usage := counted
		if x.Key != "" { // the request has another sample for its work
			usage = &row{Siblings: counted.Siblings}
		}
		buckets.add(x.bucketID, usage, func() *row {
			key := &ringdv1.Key{BucketType: x.Type, Bucket: []byte(x.Bucket)}
			return &row{Key: key, Shortened: x.shortened && len(x.Bucket) == NameBytesMax}
		})
		clients.add(chain(0, x.Client), usage, func() *row { return &row{Client: x.Client} })
		types.add(chain(0, x.Type), usage, func() *row { return &row{Key: &ringdv1.Key{BucketType: x.Type}} })
		if x.User != "" {
			users.add(chain(0, x.User), usage, func() *row { return &row{User: x.User} })
		}
		if x.Key == "" {
			continue
		}
		out.RequestsPerSecond += counted.RequestsPerSecond
		keys.add(x.keyID, counted, func() *row {
			key := &ringdv1.Key{BucketType: x.Type, Bucket: []byte(x.Bucket), Key: []byte(x.Key)}
			return &row{Key: key, Shortened: x.shortened, Partition: uint32(x.Partition)}
		})
		if x.PrefixBytes > 0 {
			collections.add(x.collectionID, counted, func() *row {
				key := &ringdv1.Key{
					BucketType: x.Type,
					Bucket:     []byte(x.Bucket),
					Key:        []byte(x.Key[:min(x.PrefixBytes, NameBytesMax)]),
				}
				return &row{
					Key:       key,
					Shortened: x.shortened && max(len(x.Bucket), x.PrefixBytes) >= NameBytesMax,
					Partition: uint32(x.Partition),
				}
			})
		}
		partitions.add(uint64(x.Partition), counted, func() *row { return &row{Partition: uint32(x.Partition)} })
	}
	out.Users = users.first(by, limit)
	out.BucketTypes = types.first(by, limit)
	out.Keys = keys.first(by, limit)
	out.Collections = collections.first(by, limit)
	out.Buckets = buckets.first(by, limit)
	out.Clients = clients.first(by, limit)
	out.Partitions = partitions.first(by, limit)
	return out
}

// Merge adds up the results of Top at several members. It reuses and modifies their rows.
func Merge(all []*ringdv1.TopResponse, by ringdv1.TopRequest_Order, limit int) *ringdv1.TopResponse {
	merge := func(list func(*ringdv1.TopResponse) []*row) []*row {
		t := make(rowsByID)
		for _, one := range all {
			for _, r := range list(one) {
				if sum, ok := t[r.Id]; ok {
					addTo(sum, r)
				} else {
					t[r.Id] = r
				}
			}
		}
		return t.first(by, limit)
	}
	out := &ringdv1.TopResponse{
		Keys: merge((*ringdv1.TopResponse).GetKeys), Buckets: merge((*ringdv1.TopResponse).GetBuckets),
		Clients: merge((*ringdv1.TopResponse).GetClients), Partitions: merge((*ringdv1.TopResponse).GetPartitions),
		Collections: merge((*ringdv1.TopResponse).GetCollections),
		Users:       merge((*ringdv1.TopResponse).GetUsers), BucketTypes: merge((*ringdv1.TopResponse).GetBucketTypes),
	}
	for _, one := range all {
		out.RequestsPerSecond += one.RequestsPerSecond
	}
	return out
}

// rowsByID holds the rows of one ranking, such as the busiest keys, by their ids.
type rowsByID map[uint64]*row

// add adds a sample's figures to the row with the given id. If there is no such row yet, it creates
// one with empty().
func (t rowsByID) add(id uint64, counted *row, empty func() *row) {
	r, ok := t[id]
	if !ok {
		r = empty()
		r.Id, t[id] = id, r
	}
	addTo(r, counted)
}

func addTo(sum, r *row) {
	sum.RequestsPerSecond += r.RequestsPerSecond
	sum.WorkPerSecond += r.WorkPerSecond
	sum.BytesPerSecond += r.BytesPerSecond
	sum.Siblings = max(sum.Siblings, r.Siblings)
	sum.LargestBytes = max(sum.LargestBytes, r.LargestBytes)
}

func (t rowsByID) first(by ringdv1.TopRequest_Order, limit int) []*row {
	rows := slices.SortedFunc(maps.Values(t), func(a, b *row) int {
		order := 0
		switch by {
		case ringdv1.TopRequest_WORK:
			order = cmp.Compare(b.WorkPerSecond, a.WorkPerSecond)
		case ringdv1.TopRequest_BYTES:
			order = cmp.Compare(b.BytesPerSecond, a.BytesPerSecond)
		case ringdv1.TopRequest_SIBLINGS:
			order = cmp.Compare(b.Siblings, a.Siblings)
		}
		return cmp.Or(order, cmp.Compare(b.RequestsPerSecond, a.RequestsPerSecond), cmp.Compare(a.Id, b.Id))
	})
	return rows[:min(limit, len(rows))]
}
