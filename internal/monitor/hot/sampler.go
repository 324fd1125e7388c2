// Package hot finds the busiest keys, collections, buckets, clients and partitions of a member,
// from samples of its requests.
//
// The sampler takes about the same number of samples each second, whatever the load. Under low
// load, it samples every request. Large requests are more likely to be sampled than small ones, so
// that even a rare large value is found. Each sample is weighted by the inverse of its probability
// (Horvitz and Thompson 1952).
package hot

import (
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/ring"
)

const (
	// samplesPerSecond is the target sampling rate. About half of the samples are of keys. If a key
	// receives 10% of the requests for a minute, its estimated rate is then within 10% of the true one
	// with 99% probability.
	samplesPerSecond = 200
	// samplesMax is the capacity of the sample buffer: enough for one [Window], with headroom for
	// bursts.
	samplesMax = 16384
	// Window is the period that Top covers.
	Window = time.Minute
	// NameBytesMax is the length to which key and bucket names are truncated. It limits the samples to
	// about 10 MiB of memory.
	NameBytesMax = 256
	// A request that exceeds usualBytes or usualSiblings is sampled with a proportionally higher
	// probability.
	usualBytes    = 4 << 10
	usualSiblings = 2
)

// Request describes a read or write of one key, for the busiest keys, collections and partitions. If Key
// is empty, it describes the work of a request or a page in one bucket, for all other figures.
type Request struct {
	Type, Bucket, Key string
	Partition         ring.PartitionID
	Client, User      string
	Bytes, Siblings   int
	// Work is in the units of admission.Work.
	Work int
	// PrefixBytes is the length of the part of Key that names its collection, or 0 if there is none.
	PrefixBytes int
}

type sample struct {
	Request
	at        time.Time
	weight    float64 // how many requests the sample stands for
	shortened bool
	// bucketID, collectionID and keyID are hashes of the untruncated names.
	bucketID, collectionID, keyID uint64
}

// work returns the work of all the requests that x stands for.
func (x *sample) work() float64 { return x.weight * float64(x.Work) }

// Sampler keeps samples of requests. It is safe for concurrent use.
type Sampler struct {
	// chance is the probability that a small request is sampled, as math.Float64bits.
	chance atomic.Uint64

	mu struct {
		sync.Mutex
		// samples is a ring buffer. Once it has grown to samplesMax, the field next is the index of the
		// oldest sample.
		samples []sample
		next    int
		// from is the start of the period for which the buffer still holds all samples.
		from time.Time
		// adjusted is when Sampler.chance was last updated. The field taken counts the samples added since
		// then.
		adjusted time.Time
		taken    int
		// byUser and byType sum the work of all samples so far.
		byUser, byType workTotals
	}
}

// NewSampler returns a sampler whose measurements start at the given time.
func NewSampler(now time.Time) *Sampler {
	s := new(Sampler)
	s.chance.Store(math.Float64bits(1))
	s.mu.from, s.mu.adjusted = now, now
	s.mu.byUser = workTotals{otherNames: {}}
	s.mu.byType = workTotals{otherNames: {}}
	return s
}

// Sample decides whether to sample a request of the given size. It returns the weight to pass to
// Add, or 0 to skip the request. It is lock-free.
func (s *Sampler) Sample(bytes, siblings int) (weight float64) {
	return s.SampleAs(max(1, float64(bytes)/usualBytes, float64(siblings)/usualSiblings))
}

// SampleAs is like Sample, for work that is as large as the given number of small requests.
func (s *Sampler) SampleAs(size float64) (weight float64) {
	switch chance := size * math.Float64frombits(s.chance.Load()); {
	case chance >= 1:
		return 1
	case rand.Float64() < chance:
		return 1 / chance
	}
	return 0
}

// Add stores a request that Sample has selected.
func (s *Sampler) Add(now time.Time, r Request, weight float64) {
	r.Type = strings.ToValidUTF8(shorten(r.Type), "?") // a failed request may name anything, and labels must be UTF-8
	x := sample{Request: r, at: now, weight: weight, shortened: max(len(r.Bucket), len(r.Key)) > NameBytesMax}
	x.bucketID = chain(chain(0, r.Type), r.Bucket)
	x.keyID = chain(x.bucketID, r.Key)
	if r.PrefixBytes > 0 {
		x.collectionID = chain(x.bucketID, r.Key[:r.PrefixBytes])
	}
	x.Bucket = shorten(r.Bucket)
	x.Key = shorten(r.Key)

	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.mu.samples) < samplesMax {
		s.mu.samples = append(s.mu.samples, x)
	} else {
		s.mu.from = s.mu.samples[s.mu.next].at
		s.mu.samples[s.mu.next] = x
		s.mu.next = (s.mu.next + 1) % samplesMax
	}
	if r.Key == "" {
		s.mu.byUser.add(now, r.User, x.work())
		s.mu.byType.add(now, r.Type, x.work())
	}
	s.mu.taken++
	if s.mu.taken >= 2*samplesPerSecond { // the load has grown: don't wait for Adjust
		s.adjustLocked(now)
	}
}

// Adjust adapts the sampling probability to the load. Call it about once a second.
func (s *Sampler) Adjust(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.adjustLocked(now)
}

func (s *Sampler) adjustLocked(now time.Time) {
	// Limit each adjustment. Otherwise a one-millisecond burst would lower the probability so far that
	// the rest of that second had no samples.
	const changeMax = 8
	wanted := samplesPerSecond * now.Sub(s.mu.adjusted).Seconds()
	change := min(max(wanted/float64(max(s.mu.taken, 1)), 1.0/changeMax), changeMax)
	s.chance.Store(math.Float64bits(min(1, change*math.Float64frombits(s.chance.Load()))))
	s.mu.adjusted, s.mu.taken = now, 0
}

// recent returns the samples that are no older than the given duration, and the number of seconds
// that they cover.
func (s *Sampler) recent(now time.Time, within time.Duration) (samples []sample, seconds float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.mu.samples)
	for i := range n {
		x := &s.mu.samples[(s.mu.next+n-1-i)%n]
		if now.Sub(x.at) > within {
			break
		}
		samples = append(samples, *x)
	}
	return samples, max(min(within, now.Sub(s.mu.from)), time.Second).Seconds()
}

func chain(seed uint64, name string) uint64 {
	var d xxhash.Digest
	d.ResetWithSeed(seed)
	_, _ = d.WriteString(name) // never fails
	return d.Sum64()
}

// shorten truncates a name to NameBytesMax. It copies the prefix, so that the long original can be
// freed.
func shorten(name string) string {
	if len(name) <= NameBytesMax {
		return name
	}
	return strings.Clone(name[:NameBytesMax])
}
