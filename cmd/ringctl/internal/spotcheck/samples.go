package spotcheck

import (
	"bytes"
	"encoding/base64"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

const (
	// bucketSamples is how many keys of a bucket are remembered. A bucket counts as dropped if most of
	// them are gone, so clients may delete two, or write two again after a drop.
	bucketSamples = 5
	// typeBytesMax bounds the samples of one bucket type, because journals are saved every second. It is
	// enough for about 4,000 buckets.
	typeBytesMax = 1 << 20
	// sampleBytes is the size of a stored sample without its key.
	sampleBytes = 32
)

// typeSamples has the samples of one bucket type.
type typeSamples struct {
	// Buckets has the keys of each bucket that expire last, and the earliest among equals. So once a
	// sample has expired, all keys of its bucket that are no samples have expired too.
	Buckets map[bucketName][]sampledKey `json:"buckets"`
	// First has the first samples of the buckets in which some were replaced. The keys that have replaced
	// them may have been written after a drop.
	First map[bucketName][]sampledKey `json:"first,omitempty"`
	Bytes int                         `json:"bytes"`
	// IsPartial is true if some buckets have no samples, because Bytes had reached typeBytesMax.
	IsPartial bool `json:"partial,omitempty"`
}

type sampledKey struct {
	Key []byte `json:"key"`
	// Expiry is in Unix milliseconds. It is 0 if the key does not expire.
	Expiry int64 `json:"expiry,omitempty"`
}

// outlives reports whether the expiry a is later than b. 0 is never.
func outlives(a, b int64) bool { return b != 0 && (a == 0 || a > b) }

// bucketName is a name of arbitrary bytes that can be the key of a JSON object.
type bucketName struct{ name string }

func (b bucketName) MarshalText() ([]byte, error) {
	return base64.StdEncoding.AppendEncode(nil, []byte(b.name)), nil
}

func (b *bucketName) UnmarshalText(text []byte) error {
	name, err := base64.StdEncoding.AppendDecode(nil, text)
	b.name = string(name)
	return err
}

// Add records that the cluster has a value for a key. The expiry is in Unix milliseconds, or 0 for never.
func (e *Evidence) Add(k *ringdv1.Key, expiry int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.typeLocked(k.BucketType).add(k, expiry)
}

// AddType records that the job has written to a bucket type, which is all that ClusterDoubts needs.
func (e *Evidence) AddType(bucketType string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.typeLocked(bucketType)
}

// typeLocked returns the samples of a bucket type, and adds the type if it is new.
func (e *Evidence) typeLocked(name string) *typeSamples {
	t := e.mu.Types[name]
	if t == nil {
		t = &typeSamples{Buckets: make(map[bucketName][]sampledKey)}
		if e.mu.Types == nil {
			e.mu.Types = make(map[string]*typeSamples)
		}
		e.mu.Types[name] = t
	}
	return t
}

// Forget removes the samples of a bucket type, whose keys are going to be written again.
func (e *Evidence) Forget(bucketType string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.mu.Types, bucketType)
}

func (t *typeSamples) add(k *ringdv1.Key, expiry int64) {
	samples := t.Buckets[bucketName{string(k.Bucket)}]
	if i := slices.IndexFunc(samples, func(s sampledKey) bool { return bytes.Equal(s.Key, k.Key) }); i >= 0 {
		if outlives(expiry, samples[i].Expiry) {
			samples[i].Expiry = expiry
		}
		return
	}
	if len(samples) == 0 && t.Bytes >= typeBytesMax {
		t.IsPartial = true
		return
	}
	if len(samples) == 0 {
		t.Bytes += len(k.Bucket)
	}
	if len(samples) < bucketSamples {
		t.Buckets[bucketName{string(k.Bucket)}] = append(samples, sampledKey{bytes.Clone(k.Key), expiry})
		t.Bytes += sampleBytes + len(k.Key)
		return
	}
	if i := firstToExpire(samples); outlives(expiry, samples[i].Expiry) {
		t.keepFirst(bucketName{string(k.Bucket)}, samples)
		samples[i] = sampledKey{bytes.Clone(k.Key), expiry}
	}
}

// keepFirst puts the samples of a bucket into t.First, unless that has some of it.
func (t *typeSamples) keepFirst(bucket bucketName, samples []sampledKey) {
	if t.First[bucket] != nil {
		return
	}
	if t.First == nil {
		t.First = make(map[bucketName][]sampledKey)
	}
	t.First[bucket] = slices.Clone(samples)
	for _, s := range samples {
		t.Bytes += sampleBytes + len(s.Key)
	}
}

func firstToExpire(samples []sampledKey) (first int) {
	for i, s := range samples {
		if outlives(samples[first].Expiry, s.Expiry) {
			first = i
		}
	}
	return first
}
