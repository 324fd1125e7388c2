package hot_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/monitor/hot"
	"github.com/ringd/ringd/ring"
)

// load offers requests to a sampler as a member does.
type load struct {
	*hot.Sampler
	now   time.Time
	taken int
}

func newLoad() *load {
	now := time.Unix(1e9, 0)
	return &load{Sampler: hot.NewSampler(now), now: now}
}

func (l *load) run(seconds, rate int, request func(i int) hot.Request) {
	for second := range seconds {
		for i := range rate {
			l.now = l.now.Add(time.Second / time.Duration(rate))
			r := request(second*rate + i)
			if weight := l.Sample(r.Bytes, r.Siblings); weight > 0 {
				l.Add(l.now, r, weight)
				l.taken++
			}
			if weight := l.SampleAs(1); weight > 0 {
				l.Add(l.now, hot.Request{Bucket: r.Bucket, Client: r.Client, Work: 1, Bytes: r.Bytes}, weight)
			}
		}
		l.Adjust(l.now)
	}
}

// near allows for some ten standard deviations.
func near(t *testing.T, what string, got, want float64) {
	t.Helper()
	if math.Abs(got-want) > 0.3*want {
		t.Errorf("%s: got %.1f, want about %.1f", what, got, want)
	}
}

var names = func() (all [997]string) {
	for i := range all {
		all[i] = fmt.Sprint(i)
	}
	return all
}()

func TestFindsWhatStandsOutFromFewSamples(t *testing.T) {
	l := newLoad()
	l.run(70, 20_000, func(i int) hot.Request {
		switch {
		case i%4 == 0:
			return hot.Request{Bucket: "carts", Key: "hot", Client: "loop", Partition: 7, Bytes: 10, Siblings: 1}
		case i%20_000 == 1:
			return hot.Request{Bucket: "films", Key: "large", Client: "app", Partition: 8, Bytes: 1 << 20, Siblings: 1}
		case i%1000 == 2:
			return hot.Request{Bucket: "users", Key: "crowded", Client: "app", Partition: 9, Bytes: 10, Siblings: 60}
		}
		return hot.Request{Bucket: "users", Key: names[i%len(names)], Client: "app", Partition: ring.PartitionID(10 + i%len(names)), Bytes: 10, Siblings: 1}
	})
	if l.taken > 70*150 {
		t.Errorf("%d samples in 70 seconds", l.taken)
	}
	top := l.Top(l.now, ringdv1.TopRequest_REQUESTS, 3)
	if len(top.Keys) != 3 || string(top.Keys[0].Key.Key) != "hot" || top.Keys[0].Partition != 7 || top.Partitions[0].Partition != 7 ||
		string(top.Buckets[0].Key.Bucket) != "users" || top.Clients[0].Client != "app" {
		t.Fatalf("got %v", top)
	}
	near(t, "all requests", top.RequestsPerSecond, 20_000)
	near(t, "the hot key", top.Keys[0].RequestsPerSecond, 5000)
	near(t, "its client", top.Clients[1].RequestsPerSecond, 5000)
	large := l.Top(l.now, ringdv1.TopRequest_BYTES, 1).Keys[0]
	near(t, "bytes of "+string(large.Key.Key), large.BytesPerSecond, 1<<20)
	if crowded := l.Top(l.now, ringdv1.TopRequest_SIBLINGS, 1).Keys[0]; string(crowded.Key.Key) != "crowded" || crowded.Siblings != 60 {
		t.Errorf("most siblings: %v", crowded)
	}
	if spot := l.Spot(l.now); spot.PartitionID != 7 || math.Abs(spot.Key/spot.Total-0.25) > 0.15 || spot.Partition != spot.Key {
		t.Errorf("spot: %+v", spot)
	}
}

func TestSeesEachRequestOnceTheLoadHasGone(t *testing.T) {
	l := newLoad()
	l.run(5, 50_000, func(int) hot.Request { return hot.Request{Key: "burst"} })
	l.run(61, 1, func(int) hot.Request { return hot.Request{Key: "slow"} })
	l.run(1, 1, func(int) hot.Request { return hot.Request{Key: "once"} })
	keys := l.Top(l.now, ringdv1.TopRequest_REQUESTS, 10).Keys
	if len(keys) != 2 || string(keys[1].Key.Key) != "once" || keys[1].RequestsPerSecond != 1.0/60 {
		t.Errorf("got %v", keys)
	}
}

func TestMergeKeepsLongNamesApart(t *testing.T) {
	long := strings.Repeat("k", 1000)
	var tops []*ringdv1.TopResponse
	for member := range 2 {
		l := newLoad()
		l.run(60, 3, func(i int) hot.Request {
			return hot.Request{Bucket: "b", Key: long + names[min(i%3, 1)], Bytes: member}
		})
		tops = append(tops, l.Top(l.now, ringdv1.TopRequest_REQUESTS, 10))
	}
	sum := hot.Merge(tops, ringdv1.TopRequest_REQUESTS, 10)
	if len(sum.Keys) != 2 || len(sum.Keys[0].Key.Key) != hot.NameBytesMax || !sum.Keys[0].Shortened || sum.Keys[0].LargestBytes != 1 ||
		len(sum.Buckets) != 1 || sum.Buckets[0].Shortened {
		t.Fatalf("got %v", sum)
	}
	near(t, "the first key", sum.Keys[0].RequestsPerSecond, 4)
	near(t, "all", sum.RequestsPerSecond, 6)
}
