package exporting

import (
	"context"
	"encoding/json"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// ErrRedisPages is returned if an export encounters a large Redis key or stream. These are stored
// in several pages, which the export format can't represent.
var ErrRedisPages = exit.New(exit.Precondition,
	`use "ringctl backup", or name another --bucket-type`, "large Redis keys and streams can't be exported")

// ScanConfig configures an export that only scans whole partitions, as a backup does, and lists no
// keys. It is used for data types such as sets, and for exports of all buckets.
type ScanConfig struct {
	Cluster     records.BulkClient
	Partitions  uint32
	BucketTypes []*ringdv1.BucketType
	// Bucket is the only bucket that is exported. If it is empty, all are, and each line names its bucket.
	Bucket string
}

// scan writes a line for each record that s selects. Its checkpoints record the last completed
// section (one partition of one bucket type).
func (ex *exporter) scan(ctx context.Context, s *ScanConfig) error {
	sections := records.Sections(s.BucketTypes, s.Partitions)
	if cursor := ex.out.state.Cursor; len(cursor) > 0 {
		var done records.Section
		if err := json.Unmarshal(cursor, &done); err != nil {
			return err
		}
		sections = slices.DeleteFunc(sections, func(s records.Section) bool { return s.Compare(done) <= 0 })
	}
	for page, err := range s.Cluster.Scan(ctx, sections, s.Bucket) {
		if err == nil {
			err = ex.writePage(s, page)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (ex *exporter) writePage(s *ScanConfig, page records.Page) error {
	never := slices.ContainsFunc(s.BucketTypes, func(t *ringdv1.BucketType) bool {
		return t.Name == page.Section.BucketType && t.DefaultTtl.AsDuration() > 0
	})
	for _, record := range page.Records {
		if redisrecord.IsPart(record) {
			return ErrRedisPages
		}
		e := lineOf(record, never)
		if s.Bucket == "" {
			e.BucketType = record.Key.GetBucketType()
			e.Bucket = string(record.Key.GetBucket())
		}
		if err := ex.writeLine(e, records.ValueBytes(record)); err != nil {
			return err
		}
	}
	if !page.Last {
		return nil
	}
	cursor, err := json.Marshal(page.Section)
	if err != nil {
		return err
	}
	return ex.checkpoint(cursor)
}

// lineOf converts a record to an export line, leaving the bucket unset. If the second argument is
// true, values without an expiry are explicitly marked as never expiring.
func lineOf(record *ringdv1.Record, never bool) lines.Entry {
	expiry := func(unixMs int64) lines.Expiry {
		if unixMs == 0 && never {
			return lines.Never
		}
		return lines.Expiry(unixMs)
	}
	e := lines.Entry{Key: string(record.Key.GetKey())}
	if record.Entry != nil {
		e.Part = &lines.DataTypeEntry{
			Entry:  record.Entry,
			Sketch: record.Sketch,
			Expiry: expiry(record.GetExpiryUnixMs()),
		}
	}
	for _, s := range record.Siblings {
		e.Values = append(e.Values, lines.Value{
			Data:        s.Value,
			ContentType: s.ContentType,
			Metadata:    s.Metadata,
			Expiry:      expiry(s.ExpiryUnixMs),
		})
	}
	return e
}
