package fakecluster

import (
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// SetElements makes a key of the default bucket type a set. It is read in pages of PageKeys elements.
func (c *Cluster) SetElements(bucket, key string, elements ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.sets[name{"default", bucket, key}] = slices.Sorted(slices.Values(elements))
}

func (c *Cluster) fetchLocked(r *ringdv1.FetchRequest) *ringdv1.PipelineResponse {
	at, bad := c.checkLocked(r.Key)
	if bad != nil {
		return failed(bad)
	}
	out := new(ringdv1.FetchResponse)
	for _, element := range c.mu.sets[at] {
		if element <= string(r.Cursor) {
			continue
		}
		if len(out.Entries) == c.PageKeys {
			out.Cursor = out.Entries[c.PageKeys-1].GetElement()
			break
		}
		out.Entries = append(out.Entries, &ringdv1.Entry{Value: &ringdv1.Entry_Element{Element: []byte(element)}})
	}
	if r.CountOnly {
		out.Count, out.Entries = uint64(len(out.Entries)), nil
	}
	return &ringdv1.PipelineResponse{Response: &ringdv1.PipelineResponse_Fetch{Fetch: out}}
}

// records serves ringd.v1.Records. It knows only the sets, and has them all in partition 0.
type records struct {
	ringdv1.UnimplementedRecordsServer
	c *Cluster
}

func (s *records) Scan(_ context.Context, r *ringdv1.ScanRequest) (*ringdv1.ScanResponse, error) {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	out := new(ringdv1.ScanResponse)
	for at, elements := range s.c.mu.sets {
		if r.Partition != 0 || r.BucketType != at.bucketType || len(r.Bucket) > 0 && string(r.Bucket) != at.bucket {
			continue
		}
		key := &ringdv1.Key{BucketType: at.bucketType, Bucket: []byte(at.bucket), Key: []byte(at.key)}
		for _, e := range elements {
			out.Records = append(out.Records, &ringdv1.Record{Key: key, Entry: &ringdv1.Entry{Value: &ringdv1.Entry_Element{Element: []byte(e)}}})
		}
	}
	return out, nil
}
