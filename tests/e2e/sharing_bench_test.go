package e2e

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
	"text/tabwriter"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// sharingKeys is how many keys of each bucket type BenchmarkSharing reads and writes, in turn.
const sharingKeys = 500

// BenchmarkSharing measures what becomes of reads and writes as bucket types say by default, for
// each choice of n, with five members and then with one of them dead: how many are answered, and
// how fast. The dead one is known to be so.
func BenchmarkSharing(b *testing.B) {
	c := proctest.Start(b, 5)
	types := []*ringdv1.BucketType{{Name: "one", N: 1}, {Name: "two", N: 2}, {Name: "three", N: 3}, {Name: "all", Everywhere: true}}
	for _, t := range types {
		if _, err := proctest.Admin(b, c.Members[0]).CreateBucketType(b.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: t}); err != nil {
			b.Fatal(err)
		}
	}
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nbucket type\tmembers\treads answered\tmedian\t99%\twrites answered\tmedian\t99%")
	var clients []ringdv1.KVClient
	for _, m := range c.Members {
		clients = append(clients, proctest.KV(b, m))
	}
	key := func(t *ringdv1.BucketType, i int) *ringdv1.Key {
		return &ringdv1.Key{BucketType: t.Name, Bucket: []byte("b"), Key: fmt.Appendf(nil, "k%d", i)}
	}
	for _, t := range types {
		for i := range sharingKeys {
			if _, err := clients[i%len(clients)].Put(b.Context(), &ringdv1.PutRequest{Key: key(t, i), Value: make([]byte, 100)}); err != nil {
				b.Fatal(err)
			}
		}
	}
	round := func(alive string, members int) {
		reads, writes := make([]answers, len(types)), make([]answers, len(types))
		for i := range sharingKeys {
			for j, t := range types {
				kv := clients[i%members]
				var seen []byte
				reads[j].take(b, func(ctx context.Context) error {
					r, err := kv.Get(ctx, &ringdv1.GetRequest{Key: key(t, i)})
					seen = r.GetContext()
					return err
				})
				writes[j].take(b, func(ctx context.Context) error {
					_, err := kv.Put(ctx, &ringdv1.PutRequest{Key: key(t, i), Value: make([]byte, 100), Context: seen})
					return err
				})
			}
		}
		for j, t := range types {
			fmt.Fprintf(w, "%s\t%s\t%v\t%v\n", t.Name, alive, &reads[j], &writes[j])
		}
	}
	round("5 of 5", 5)
	dead := c.Members[4]
	dead.Kill()
	for _, m := range c.Members[:4] {
		wait.For(b, m.Name+" to miss "+dead.Name, func(context.Context) error {
			for _, o := range proctest.Status(b, m).Members {
				if o.Name == dead.Name && o.Liveness != ringdv1.Member_DEAD {
					return fmt.Errorf("it is %v", o.Liveness)
				}
			}
			return nil
		})
	}
	round("4 of 5", 4)
	if err := w.Flush(); err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(0, "ns/op")
}

// answers to requests: how long those took that came, and how many did not.
type answers struct {
	took   []time.Duration
	failed int
}

func (a *answers) take(b *testing.B, ask func(context.Context) error) {
	ctx, cancel := context.WithTimeout(b.Context(), time.Second)
	defer cancel()
	began := time.Now()
	if ask(ctx) != nil {
		a.failed++
		return
	}
	a.took = append(a.took, time.Since(began))
}

// String is three cells of the table.
func (a *answers) String() string {
	slices.Sort(a.took)
	share := 100 * float64(len(a.took)) / float64(len(a.took)+a.failed)
	return fmt.Sprintf("%.1f%%\t%v\t%v", share, a.took[len(a.took)/2].Round(time.Microsecond), a.took[len(a.took)*99/100].Round(time.Microsecond))
}
