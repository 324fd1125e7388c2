package redisimport

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/base/bytesize"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
	"github.com/ringd/ringd/internal/format/redisdb"
)

const (
	// batchBytes limits the total size of the keys in one batch. A larger key forms a batch by itself.
	batchBytes = 2 << 20
	// stringBytesMax is the largest Redis string that the cluster accepts, unless the setting
	// value_bytes_max is higher.
	stringBytesMax = 16 << 20
)

// Config configures an import from Redis.
type Config struct {
	Cluster  *client.Client
	Patience retry.Policy
	// Workers is the highest number of keys that are stored at the same time.
	Workers int
	// Overwrite replaces the keys that the cluster has already. Otherwise they are kept.
	Overwrite bool
	// Progress counts the copied keys. It may be nil.
	Progress *progress.Meter
	// Failed is called for each key that can't be copied. If it returns an error, the import stops.
	Failed func(db int, key, problem string) error
}

// A Report counts the keys by outcome.
type Report struct {
	Stored int64 `json:"stored"`
	Kept   int64 `json:"kept"` // skipped because the cluster already had the key
	Gone   int64 `json:"gone"` // expired or deleted during the import
	Failed int64 `json:"failed"`
	Bytes  int64 `json:"bytes"` // size of the stored values
}

// Keys returns the total number of keys processed.
func (r Report) Keys() int64 { return r.Stored + r.Kept + r.Gone + r.Failed }

type importer struct {
	Config
	source        *Source
	valueBytesMax int64
	sizer         batchSizer
	report        Report
}

// Run copies all keys from source into the cluster. It returns an error if it stops early.
func Run(ctx context.Context, source *Source, config Config) (Report, error) {
	r := importer{Config: config, source: source}
	err := r.Patience.Do(ctx, r.readLimits)
	for i := 0; i < len(source.databases) && err == nil; i++ {
		err = r.copyDatabase(ctx, source.databases[i])
	}
	return r.report, err
}

func (im *importer) readLimits(ctx context.Context) error {
	response, err := im.Cluster.Admin().GetSettings(ctx, &ringdv1.GetSettingsRequest{})
	if err != nil {
		return err
	}
	settings := map[string]string{}
	for _, setting := range response.Settings {
		settings[setting.Name] = setting.Value
	}
	batchMax, err := strconv.Atoi(settings["batch_max"])
	if err == nil {
		im.sizer = newBatchSizer(min(im.Workers, batchMax, pageKeys))
		im.valueBytesMax, err = bytesize.Parse(settings["value_bytes_max"])
	}
	return err
}

func (im *importer) copyDatabase(ctx context.Context, db int) error {
	if _, err := im.source.choose(ctx, db); err != nil {
		return err
	}
	for cursor := "0"; ; {
		keys, next, err := im.source.scan(ctx, cursor)
		if err != nil {
			return err
		}
		for len(keys) > 0 {
			batch := firstBatch(keys, len(keys))
			keys = keys[len(batch):]
			if err := cmp.Or(im.copyBatch(ctx, db, batch), im.count(db, batch)); err != nil {
				return err
			}
		}
		cursor = next
		if cursor == "0" {
			return nil
		}
	}
}

// firstBatch returns the longest prefix of keys that fits in a batch, but at least one key.
func firstBatch(keys []*keyCopy, lengthMax int) []*keyCopy {
	length, size := 1, keys[0].bytes
	for length < min(len(keys), lengthMax) && size+keys[length].bytes <= batchBytes {
		length, size = length+1, size+keys[length].bytes
	}
	return keys[:length]
}

func (im *importer) copyBatch(ctx context.Context, db int, keys []*keyCopy) error {
	// Reject oversized strings without reading them. Only their memory usage is known here, which may
	// be twice their length, so compare it with twice the limit.
	limit := max(im.valueBytesMax, stringBytesMax)
	refuseUnfit(db, keys, limit, 2*limit+unknownBytes)
	short := slices.DeleteFunc(stillPending(keys), (*keyCopy).isLong)
	if err := im.source.read(ctx, short); err != nil {
		return err
	}
	refuseUnfit(db, short, limit, limit)
	// Redis estimates a key's size from a sample of its elements, so a key that seemed small may turn
	// out to be large once it is read.
	for _, k := range stillPending(keys) {
		if !k.isLong() {
			continue
		}
		if err := im.copyLong(ctx, db, k); err != nil {
			return err
		}
	}
	return im.store(ctx, db, keys)
}

func refuseUnfit(db int, keys []*keyCopy, limit, bytesMax int64) {
	for _, k := range stillPending(keys) {
		switch {
		case db >= redisdb.Count:
			k.fail(fmt.Sprintf("ringd has only the databases 0 to %d", redisdb.Count-1))
		case k.kind.write == "SET" && k.bytes > bytesMax:
			k.fail(fmt.Sprintf("the value has %s, and the limit for a string is %s",
				progress.Bytes(k.bytes), bytesize.Format(limit)))
		}
	}
}

// count adds the outcomes of the given keys to the report, and frees their content.
func (im *importer) count(db int, keys []*keyCopy) (err error) {
	for _, k := range keys {
		k.content = nil
		switch k.outcome {
		case stored:
			im.report.Stored++
			im.report.Bytes += k.bytes
			im.Progress.Done(1, k.bytes)
		case kept:
			im.report.Kept++
			im.Progress.Done(1, 0) // otherwise a repeated import would show no progress
		case gone:
			im.report.Gone++
		case failed:
			im.report.Failed++
			im.Progress.Failed(1)
			err = cmp.Or(err, im.Failed(db, k.name, k.problem))
		case pending: // the import has stopped
		}
	}
	return err
}
