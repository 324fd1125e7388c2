package importing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

var (
	errOtherValue    = errors.New("the key has another value already: --overwrite replaces that value")
	errOtherEntry    = errors.New("the key has another value already, or expires earlier: --overwrite replaces that value")
	errEarlierExpiry = errors.New("the key has this value already, but expires earlier: --overwrite replaces its expiry")
)

// destination is the bucket in which an input line is stored.
type destination struct {
	*importer
	bucket     *client.Bucket
	bucketType *ringdv1.BucketType
}

// destinationOf returns the bucket in which to store e, or an error if e does not fit that bucket.
func (im *importer) destinationOf(e lines.Entry) (destination, error) {
	c := im.config
	name := cmp.Or(e.BucketType, c.BucketType)
	i := slices.IndexFunc(c.BucketTypes, func(t *ringdv1.BucketType) bool { return t.Name == name })
	switch {
	case e.Bucket != "" && c.Bucket != "":
		return destination{}, errors.New("the line names its own bucket: import such lines with --all")
	case e.Bucket == "" && c.Bucket == "":
		return destination{}, errors.New("the line names no bucket: import such lines with --bucket instead of --all")
	case name != c.BucketType && c.IsBucketTypeChosen:
		return destination{}, fmt.Errorf(
			"the line names the bucket type %q: leave out --bucket-type, or export and import each bucket with --bucket", name)
	case i < 0:
		return destination{}, fmt.Errorf(`there is no bucket type %q: create it with "ringctl bucket-type create"`,
			name)
	case redisrecord.IsPagesType(c.BucketTypes[i]),
		name == redisrecord.Type &&
			slices.ContainsFunc(e.Values, func(v lines.Value) bool { return redisrecord.NeedsPages(v.Data) }):
		return destination{}, errors.New(`the line has a piece of a large Redis key: copy such keys with "ringctl backup" and "ringctl restore"`)
	}
	switch isPlain := c.BucketTypes[i].Data == ringdv1.DataKind_DATA_KIND_NONE; {
	case isPlain && e.Part != nil:
		return destination{}, fmt.Errorf("the line holds an entry of a data type (such as a set), but bucket type %s has plain values: name another with --bucket-type", name)
	case !isPlain && e.Part == nil:
		return destination{}, fmt.Errorf(`the line has a plain value, but bucket type %s has a data type: see "ringctl help format"`, name)
	}
	return destination{im, c.Cluster.Client.BucketType(name).Bucket(cmp.Or(e.Bucket, c.Bucket)), c.BucketTypes[i]}, nil
}

// store writes entry e to the cluster, and returns the size of its values.
func (im *importer) store(ctx context.Context, e lines.Entry, unsure client.RequestID) (bytes int, err error) {
	d, err := im.destinationOf(e)
	switch {
	case err != nil:
	case e.Part != nil:
		bytes, err = d.storePart(ctx, e.Key, e.Part)
	case d.bucketType.Strict:
		bytes, err = d.storeStrict(ctx, e)
	default:
		bytes, err = d.storeValues(ctx, e, unsure)
	}
	if err == nil {
		d.supersede(e)
	}
	return bytes, err
}

// supersede is called after e was stored. If writes to d overwrite values (with --overwrite or
// last-write-wins), supersede forgets earlier failed lines with e's key, so that a resumed import
// does not retry them and overwrite e.
func (d destination) supersede(e lines.Entry) {
	if d.replacesValues() {
		d.tracker.replace(e.ID())
	}
}

// storePart writes one entry of a data type, such as a set element, through the restore API.
func (d destination) storePart(ctx context.Context, key string, p *lines.DataTypeEntry) (bytes int, err error) {
	record := &ringdv1.Record{
		Key:   &ringdv1.Key{BucketType: d.bucket.Type(), Bucket: []byte(d.bucket.Name()), Key: []byte(key)},
		Entry: p.Entry, Sketch: p.Sketch,
	}
	if p.Expiry == lines.Never {
		record.ExpiryUnixMs = new(int64)
	} else if p.Expiry != 0 {
		record.ExpiryUnixMs = new(int64(p.Expiry))
	}
	// Even with --overwrite, an import merges into a HyperLogLog, just as it adds to a set. Only
	// "ringctl restore" replaces one.
	overwrite := d.config.Overwrite && d.bucketType.Data != ringdv1.DataKind_DATA_KIND_HYPER_LOG_LOG
	stored, err := d.config.Cluster.Store(ctx, records.Batch{Records: []*ringdv1.Record{record}, Overwrite: overwrite})
	if err != nil {
		return 0, err
	}
	if stored.Results[0].Outcome == ringdv1.RestoreResponse_KEPT {
		return 0, errOtherEntry
	}
	return int(records.ValueBytes(record)), stored.Results[0].Err
}
