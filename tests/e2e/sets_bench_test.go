package e2e

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"text/tabwriter"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// setSizes are those of BenchmarkSets.
var setSizes = []int{100, 1000, 10_000, 100_000}

// setRounds is how often each action is measured at each size, in turn.
const setRounds = 200

// BenchmarkSets measures what is done with sets of 100 to 100,000 elements of 20 bytes, on three
// members: one request at a time, the sizes in turn within each round. It prints the median
// time, the bytes that members sent each other, and those that they had written to disk.
func BenchmarkSets(b *testing.B) {
	c := proctest.Start(b, 3)
	cl := c.Client()
	ctx := b.Context()
	if _, err := proctest.Admin(b, c.Members[0]).CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{
		BucketType: &ringdv1.BucketType{Name: "sets", Data: ringdv1.DataKind_DATA_KIND_SET},
	}); err != nil {
		b.Fatal(err)
	}
	sets := make(map[int]*client.Set)
	element := func(i int) string { return fmt.Sprintf("element-%012d", i) }
	for _, size := range setSizes {
		sets[size] = cl.BucketType("sets").Bucket("b").Set(fmt.Sprint(size))
		var all []string
		for i := range size {
			all = append(all, element(i))
		}
		for some := range slices.Chunk(all, 1000) {
			if err := sets[size].Add(ctx, some); err != nil {
				b.Fatal(err)
			}
		}
	}
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\naction\telements\tmedian\tsent between members\twritten to disk")
	for _, action := range []struct {
		name   string
		rounds int
		do     func(s *client.Set, size, round int) error
	}{
		{"add one", setRounds, func(s *client.Set, size, round int) error {
			return s.Add(ctx, []string{element(size + round)})
		}},
		{"contains", setRounds, func(s *client.Set, size, round int) error {
			ok, err := s.Contains(ctx, element(size/2))
			if err == nil && !ok {
				err = fmt.Errorf("an element is missing")
			}
			return err
		}},
		{"remove one", setRounds, func(s *client.Set, size, round int) error {
			return s.Remove(ctx, []string{element(size + round)})
		}},
		{"page of 100", setRounds, func(s *client.Set, _, _ int) error {
			page, _, err := s.Page(ctx, nil, 100)
			if err == nil && len(page) != 100 {
				err = fmt.Errorf("a page of %d", len(page))
			}
			return err
		}},
		{"size", 5, func(s *client.Set, size, _ int) error {
			n, err := s.Size(ctx)
			if err == nil && n != size {
				err = fmt.Errorf("the size is %d", n)
			}
			return err
		}},
		{"read all", 5, func(s *client.Set, size, _ int) error {
			n := 0
			for _, err := range s.All(ctx) {
				if err != nil {
					return err
				}
				n++
			}
			if n != size {
				return fmt.Errorf("there are %d elements", n)
			}
			return nil
		}},
	} {
		took := make(map[int][]time.Duration)
		sent, written := make(map[int]int64), make(map[int]int64)
		for round := range action.rounds {
			for _, size := range setSizes {
				sentBefore, writtenBefore := traffic(b, c)
				began := time.Now()
				if err := action.do(sets[size], size, round); err != nil {
					b.Fatalf("%s, of %d: %v", action.name, size, err)
				}
				took[size] = append(took[size], time.Since(began))
				sentAfter, writtenAfter := traffic(b, c)
				sent[size] += sentAfter - sentBefore
				written[size] += writtenAfter - writtenBefore
			}
		}
		for _, size := range setSizes {
			slices.Sort(took[size])
			median := took[size][len(took[size])/2]
			fmt.Fprintf(w, "%s\t%d\t%v\t%d B\t%d B\n", action.name, size, median.Round(time.Microsecond),
				sent[size]/int64(action.rounds), written[size]/int64(action.rounds))
		}
	}
	if err := w.Flush(); err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(0, "ns/op")
}

// traffic is what the members have sent each other, and had written to disks, so far.
func traffic(b *testing.B, c *proctest.Cluster) (sent, written int64) {
	for _, m := range c.Members {
		n, err := writtenBy(m)
		if err != nil {
			b.Skipf("no /proc: %v", err)
		}
		written += n
		sent += int64(metric(b, m, "ringd_peer_sent_bytes_total"))
	}
	return sent, written
}
