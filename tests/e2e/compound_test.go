package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

const usersIndex = "tenant,status,created"

// The index is added to stored keys. One owner then misses changes, and is repaired. Its slots move to a
// new member, and a backup goes into another cluster.
func TestCompoundIndexSurvivesARepairAMoveAndARestore(t *testing.T) {
	t.Parallel()
	cluster := proctest.StartPartitioned(t, 3, 8)
	first := cluster.Members[0]
	ctl(t, first, "settings", "set", "anti_entropy_every", "0")
	buckets := []*client.Bucket{
		rangedBucket(t, cluster, &ringdv1.BucketType{Name: "plain", Separator: "/"}),
		rangedBucket(t, cluster, &ringdv1.BucketType{Name: "agreed", Strict: true}),
	}
	const keys = 60
	tenants := []string{"acme", "7", strings.Repeat("x", 300)}
	key := func(i int) string { return fmt.Sprintf("%d/%02d", i%2, i) }
	put := func(i int, status string) {
		value := fmt.Appendf(nil, `{"tenant":%q,"status":%q,"created":%d,"pad":"%*s"}`, tenants[i%3], status, i, i%4*2000, "")
		for _, b := range buckets {
			wait.For(t, "a put", func(ctx context.Context) error {
				_, err := b.Put(ctx, key(i), value, client.Overwrite())
				return err
			})
		}
	}
	isActive := func(i int) bool { return i%5 != 0 }
	check := func(c *client.Client) {
		t.Helper()
		for n, tenant := range tenants {
			var newest, odd []string
			for i := n; i < keys; i += len(tenants) {
				if match := fmt.Sprint(i, " ", key(i)); isActive(i) {
					newest = slices.Insert(newest, 0, match)
					if i%2 == 1 && i > 9 {
						odd = append(odd, match)
					}
				}
			}
			where := map[string]string{"tenant": tenant, "status": "active"}
			for _, b := range buckets {
				b := c.BucketType(b.Type()).Bucket(b.Name())
				wantMatches(t, b, client.Query{Index: usersIndex, Where: where, Reverse: true}, newest...)
				wantMatches(t, b, client.Query{Index: usersIndex, Where: where, Terms: client.AtLeast("10"), KeyPrefix: "1/"}, odd...)
			}
		}
	}
	// checkAlone asks a single owner, so no other makes up for a missing entry.
	checkAlone := func(m *proctest.Process) {
		t.Helper()
		var got string
		wait.For(t, "an answer of "+m.Name, func(ctx context.Context) error {
			r := proctest.NewCtl(t, "--addr", m.At.GRPC).Run(ctx, "query", "b", usersIndex, "--bucket-type", "plain",
				"--where", "tenant=acme", "--where", "status=closed", "--r", "1")
			got = r.Output()
			return r.Err
		})
		if want := "0/00\n1/15\n0/30\n1/45\n"; got != want {
			t.Errorf("%s alone finds %q, want %q", m.Name, got, want)
		}
	}

	for i := range keys {
		put(i, "active")
	}
	for _, b := range buckets {
		ctl(t, first, "bucket-type", "update", b.Type(), "--index", usersIndex)
	}
	stale := cluster.Members[2]
	stale.Stop()
	for i := range keys {
		if !isActive(i) {
			put(i, "closed")
		}
	}
	stale.Start()
	cluster.WaitServing()
	check(cluster.Client())
	repair(t, cluster)

	joining(t, cluster, "new")
	successor := cluster.Members[3]
	beginMoves(t, stale, successor)
	settled(t, first, cluster.Members[1], successor)
	stale.Ended()
	cluster.Members = slices.Delete(cluster.Members, 2, 3)
	check(cluster.Client())

	backups, restored := t.TempDir(), proctest.StartPartitioned(t, 3, 8)
	ctl(t, first, "backup", backups)
	ctl(t, restored.Members[0], "restore", backups)
	check(restored.Client())

	first.Stop()
	cluster.Members[1].Stop()
	checkAlone(successor)
}

func TestCompoundIndexRefusals(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 1)
	b := rangedBucket(t, cluster, &ringdv1.BucketType{Name: "users", Strict: true, Indexes: []string{"a,b"}})
	if _, err := b.Put(within(t), "k", []byte(`{"a":[1,2],"b":3}`)); err != nil {
		t.Fatal(err)
	}
	_, put := b.Put(within(t), "k", []byte(`{"a":[1,2],"b":[3,4]}`))
	_, patch := b.Patch(within(t), "k", []byte(`{"b":[3,4]}`))
	for _, err := range []error{put, patch} {
		if !errors.Is(err, client.ErrInvalid) || !strings.Contains(err.Error(), "several terms in both") {
			t.Errorf("a write of two lists: %v", err)
		}
	}
	ringctl := cluster.Ctl()
	for command, want := range map[string]string{
		"a,b":                         `lacks the field "a"`,
		"a,b --where a":               "use FIELD=VALUE",
		"a,b --where a=1 --where a=2": "twice",
		"a,b --where a=1 --where b=3": `has the field "b"`,
		"a --where a=1":               "only to a compound index",
	} {
		r := ringctl.Run(within(t), strings.Fields("query b --bucket-type users "+command)...)
		if r.Err == nil || !strings.Contains(r.Output(), want) {
			t.Errorf("%s prints %q, want a refusal with %q", command, r.Output(), want)
		}
	}
}

// The index is added to stored orders. One of them has two separate lists, which a put would refuse.
func TestCompoundQueryMissesNoStoredValue(t *testing.T) {
	t.Parallel()
	const index = "items.sku,items.qty"
	cluster := proctest.StartPartitioned(t, 3, 8)
	b := rangedBucket(t, cluster, &ringdv1.BucketType{Name: "orders", Separator: "/"})
	put := func(key, value string) {
		wait.For(t, "a put", func(ctx context.Context) error {
			_, err := b.Put(ctx, key, []byte(value), client.Overwrite())
			return err
		})
	}
	put("u/1", `{"items":[{"sku":"tea","qty":1},{"sku":"jam","qty":2}]}`)
	put("u/2", `{"items":[{"sku":"jam","qty":3},{"sku":"tea"}]}`)
	put("u/3", `{"items":{"sku":["tea","jam"],"qty":[4,5]}}`)
	ctl(t, cluster.Members[0], "bucket-type", "update", b.Type(), "--index", index)

	tea := map[string]string{"items.sku": "tea"}
	queries := []client.Query{{Index: index, Where: tea}, {Index: index, Where: tea, KeyPrefix: "u/"}}
	for _, q := range queries {
		wait.For(t, "a refusal that names the key", func(ctx context.Context) error {
			var last error
			for _, last = range b.Query(ctx, q) {
				if last == nil {
					t.Fatalf("%+v has a match", q)
				}
			}
			if !errors.Is(last, client.ErrPrecondition) || !strings.Contains(last.Error(), `"u/3"`) {
				return fmt.Errorf("%+v ends with: %w", q, last)
			}
			return nil
		})
	}
	put("u/3", `{"items":{"sku":"tea","qty":[4,5]}}`)
	for _, q := range queries {
		wantMatches(t, b, q, "1 u/1", "4 u/3", "5 u/3")
	}
}

// user returns a JSON object of 100 B for one of 100 tenants.
func user(created int) []byte {
	return fmt.Appendf(nil, `{"tenant":"tenant-%02d","status":%q,"created":%d,"name":"%032x"}`,
		rand.IntN(100), []string{"active", "closed"}[rand.IntN(2)], 1e12+created, rand.Uint64())
}

// costs measures two or more kinds of requests in turns. It reports for each the median of the members' CPU
// time for a request, and of the blocks that their stores have read.
func costs(b *testing.B, cluster *proctest.Cluster, requests int, kinds map[string]func(i int) error) {
	const rounds = 7
	blocks := func() (n float64) {
		for _, m := range cluster.Members {
			n += metric(b, m, "ringd_store_cache_hits_total") + metric(b, m, "ringd_store_cache_misses_total")
		}
		return n
	}
	measured := map[string][]float64{}
	for range rounds {
		for kind, request := range kinds {
			calm(b, cluster.Members...)
			blocksBefore, cpuBefore := blocks(), cpu(b, cluster)
			inParallel(b, requests, request)
			used := float64((cpu(b, cluster) - cpuBefore) / time.Microsecond)
			measured["cpu-µs/"+kind] = append(measured["cpu-µs/"+kind], used/float64(requests))
			measured["blocks/"+kind] = append(measured["blocks/"+kind], (blocks()-blocksBefore)/float64(requests))
		}
	}
	for unit, all := range measured {
		slices.Sort(all)
		b.ReportMetric(all[rounds/2], unit)
	}
	b.ReportMetric(0, "ns/op")
}

// BenchmarkCompoundPages reads the 20 newest users before a random time, with their values: of all tenants by
// a simple index, and the active ones of one tenant by a compound index. It does so again with ten times the keys.
func BenchmarkCompoundPages(b *testing.B) {
	cluster := proctest.StartPartitioned(b, 3, *rangePartitions)
	users := rangedBucket(b, cluster, &ringdv1.BucketType{Name: "users", Indexes: []string{"created", usersIndex}})
	stored := 0
	for _, keys := range []int{*rangeKeys, 10 * *rangeKeys} {
		fillRange(b, users, keys-stored, func(i int) string { return strconv.Itoa(stored + i) }, func(i int) []byte { return user(stored + i) })
		stored = keys
		page := func(q client.Query) error {
			q.Terms = client.AtMost(strconv.Itoa(1e12 + keys/2 + rand.IntN(keys/2)))
			q.Reverse = true
			q.Values = true
			q.Limit = 20
			n := 0
			for _, err := range users.Query(b.Context(), q) {
				if err != nil {
					return err
				}
				n++
			}
			if n != q.Limit {
				return fmt.Errorf("the page has %d matches", n)
			}
			return nil
		}
		costs(b, cluster, 1000, map[string]func(int) error{
			fmt.Sprint("simple-", keys): func(int) error { return page(client.Query{Index: "created"}) },
			fmt.Sprint("compound-", keys): func(int) error {
				where := map[string]string{"tenant": fmt.Sprintf("tenant-%02d", rand.IntN(100)), "status": "active"}
				return page(client.Query{Index: usersIndex, Where: where})
			},
		})
	}
}

// BenchmarkCompoundPuts overwrites keys in types with no index, a simple one and a compound one. Every put changes the entry.
func BenchmarkCompoundPuts(b *testing.B) {
	const keys = 10_000
	cluster := proctest.StartPartitioned(b, 3, *rangePartitions)
	kinds := map[string]func(int) error{}
	for name, indexes := range map[string][]string{"none": nil, "simple": {"created"}, "compound": {usersIndex}} {
		users := rangedBucket(b, cluster, &ringdv1.BucketType{Name: name, LastWriteWins: new(true), Indexes: indexes})
		fillRange(b, users, keys, strconv.Itoa, user)
		kinds[name] = func(i int) error {
			_, err := users.Put(b.Context(), strconv.Itoa(i), user(rand.IntN(1e9)))
			return err
		}
	}
	costs(b, cluster, keys, kinds)
}
