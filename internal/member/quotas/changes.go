package quotas

import (
	"sort"

	"github.com/ringd/ringd/internal/format/callresult"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
)

// Observe notes the changes of a batch, which must already be visible to scans.
func (t *Tracker) Observe(ops []storage.Op) {
	set := t.current.Load()
	if len(set.byType) == 0 {
		return
	}
	for _, op := range ops {
		if op.Kind == storage.OpDeleteRange && storage.HasDataKeys(op.Key, op.Value) {
			for _, q := range set.byBuckets {
				q.noteDeletion(storage.Range{Lower: op.Key, Upper: op.Value})
			}
		} else if record, err := storage.ParseDataKey(op.Key); err == nil {
			set.noteChange(record, 1, len(record.Key)+len(op.Value))
		} else if value, err := storage.ParseValueKey(op.Key); err == nil {
			set.noteChange(value.DataKey, 0, len(op.Value))
		}
	}
}

func (s *quotaSet) noteChange(k storage.DataKey, records, bytes int) {
	if string(k.BucketType) == replica.OwnType && string(k.Bucket) == replica.ExpiringBucket {
		if bucketType, bucket, isResult := callresult.BucketOf(string(k.Key)); isResult {
			k.BucketType = []byte(bucketType)
			k.Bucket = []byte(bucket)
		}
	}
	for _, q := range s.byType[string(k.BucketType)] {
		if q.covers(string(k.Bucket)) {
			p := &q.partitions[k.Partition]
			p.changedRecords.Add(int64(records))
			p.changedBytes.Add(int64(bytes))
		}
	}
}

// noteDeletion assumes that the deletion of a range has removed all data of each partition that it touches.
func (q *trackedQuota) noteDeletion(deleted storage.Range) {
	first := sort.Search(len(q.partitions), func(id int) bool {
		_, end := storage.DataRange(uint32(id))
		return string(end) > string(deleted.Lower)
	})
	for id := first; id < len(q.partitions); id++ {
		if start, _ := storage.DataRange(uint32(id)); string(start) >= string(deleted.Upper) {
			return
		}
		if p := &q.partitions[id]; deleted.Overlaps(q.rangesIn(uint32(id))) {
			p.changedRecords.Add(1)
			p.changedBytes.Add(p.bytes.Load())
		}
	}
}
