package e2e

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// rangedBucket creates a bucket type, and returns a bucket of it.
func rangedBucket(t testing.TB, cluster *proctest.Cluster, of *ringdv1.BucketType) *client.Bucket {
	of.Sloppy = new(false)
	proctest.MustChange(t, codes.FailedPrecondition, func(ctx context.Context) (any, error) {
		return proctest.Admin(t, cluster.Members[0]).CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: of})
	})
	return cluster.Client().BucketType(of.Name).Bucket("b")
}

// oddKey returns a key of up to so many bytes. Its letters are those that encodings and bounds get wrong.
func oddKey(random *rand.Rand, most int) string {
	key := make([]byte, random.IntN(most+1))
	for i := range key {
		key[i] = "\x00/ab\xff"[random.IntN(5)]
	}
	return string(key)
}

// storeOddKeys writes keys, of which it deletes some and lets some expire. It returns the values of the others.
func storeOddKeys(t *testing.T, b *client.Bucket, isSet bool) map[string]string {
	random, once := rand.New(rand.NewPCG(1, 1)), client.Deliver(client.ExactlyOnce)
	values, used := map[string]string{}, map[string]bool{"": true}
	for i := range 250 {
		key := oddKey(random, 5)
		if used[key] {
			continue
		}
		used[key] = true
		var err error
		switch {
		case isSet:
			values[key], err = "", b.Set(key).Add(within(t), []string{"eggs", "milk", "tea"})
		case i%7 == 0:
			_, err = b.Put(within(t), key, nil, client.WithExpiry(time.Now().Add(-time.Hour)), once)
		case i%7 == 1:
			var written client.Written
			if written, err = b.Put(within(t), key, nil, once); err == nil {
				_, err = b.Delete(within(t), key, client.Replaces(written.Context), once)
			}
		default:
			values[key] = strings.Repeat(fmt.Sprint(i), []int{1, 1, 1, 2500}[i%4]) // some are stored apart
			_, err = b.Put(within(t), key, []byte(values[key]), once)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return values
}

// wantRange lists r in pages of r.Limit keys, and compares them with the stored values.
func wantRange(t *testing.T, b *client.Bucket, r client.Range, values map[string]string) {
	t.Helper()
	want := slices.DeleteFunc(slices.Sorted(maps.Keys(values)), func(key string) bool {
		return !strings.HasPrefix(key, r.Prefix) || key < r.Start || r.End != "" && key >= r.End
	})
	if r.Reverse {
		slices.Reverse(want)
	}
	var got []string
	for cursor := (client.Cursor{}); cursor != nil && len(got) <= len(want); {
		before := len(got)
		for page, err := range b.RangePages(within(t), r, client.After(cursor)) {
			if err != nil {
				t.Fatalf("%s, %#v: %v", b.Type(), r, err)
			}
			for _, item := range page.Items {
				if got = append(got, item.Key); r.Values && (len(item.Siblings) != 1 || string(item.Siblings[0].Value) != values[item.Key]) {
					t.Fatalf("%s, %#v: %q has other values", b.Type(), r, item.Key)
				}
			}
			cursor = page.Cursor
		}
		if n := len(got) - before; n > r.Limit || n < r.Limit && cursor != nil {
			t.Fatalf("%s, %#v: %d keys at once", b.Type(), r, n)
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("%s, %#v:\n got %q\nwant %q", b.Type(), r, got, want)
	}
}

// Ranges of each kind of bucket type agree with a sorted map, also while a member is dead. Without a majority they fail.
func TestRanges(t *testing.T) {
	t.Parallel()
	cluster := proctest.StartPartitioned(t, 3, 128) // more partitions than a member asks at once
	var checks []func()
	random := rand.New(rand.NewPCG(2, 2))
	for _, of := range []*ringdv1.BucketType{
		{Name: "hashed"},
		{Name: "collected", Separator: "/"},
		{Name: "agreed", Separator: "/", Strict: true},
		{Name: "sets", Separator: "/", Data: ringdv1.DataKind_DATA_KIND_SET},
	} {
		b, isSet := rangedBucket(t, cluster, of), of.Name == "sets"
		values := storeOddKeys(t, b, isSet)
		checks = append(checks, func() {
			for i := range 32 {
				r := client.Range{Reverse: i&4 != 0, Values: i&8 != 0 && !isSet, Limit: 1 + random.IntN(30)}
				if r.Prefix = []string{"", "/", oddKey(random, 1) + "/", oddKey(random, 2)}[i%4]; i&16 != 0 {
					x, y := r.Prefix+oddKey(random, 2), oddKey(random, 3)
					r.Start, r.End = min(x, y), max(x, y)
				}
				wantRange(t, b, r, values)
			}
			want := client.KeyCount{Keys: int64(len(values)), ValueBytes: int64(len(strings.Join(slices.Collect(maps.Values(values)), "")))}
			if isSet {
				want.ValueBytes = -1
			}
			if got, err := b.CountKeys(within(t), ""); got != want || err != nil {
				t.Errorf("%s has %+v, want %+v (%v)", of.Name, got, want, err)
			}
		})
	}
	for _, m := range cluster.Members[1:] {
		for _, check := range checks {
			check()
		}
		m.Kill()
	}
	page, err := ringdv1.NewRangesClient(proctest.Conn(t, cluster.Members[0])).ListRange(within(t), &ringdv1.ListRangeRequest{BucketType: "hashed", Bucket: []byte("b")})
	if err == nil {
		t.Errorf("one owner of three has answered with %d keys", len(page.Items))
	}
}

// fillRange stores n keys.
func fillRange(t testing.TB, b *client.Bucket, n int, key func(int) string, value func(int) []byte) {
	for from := 0; from < n; from += 10_000 {
		var items []client.PutItem
		for i := from; i < min(n, from+10_000); i++ {
			items = append(items, client.PutItem{Key: key(i), Value: value(i)})
		}
		for _, r := range b.BatchPut(within(t), items) {
			if r.Err != nil {
				t.Fatal(r.Err)
			}
		}
	}
}

func TestLargeRanges(t *testing.T) {
	t.Parallel()
	cluster := proctest.StartPartitioned(t, 1, 8)
	c, ranges := cluster.Client(), ringdv1.NewRangesClient(proctest.Conn(t, cluster.Members[0]))
	const keys = 20_000
	fillRange(t, c.Bucket("many"), keys, strconv.Itoa, func(int) []byte { return []byte("abc") })
	// The standard error is 0.7%.
	if got, err := c.Bucket("many").EstimateKeys(within(t), ""); err != nil || !got.Estimated || got.Keys < keys*0.94 || got.Keys > keys*1.06 {
		t.Errorf("the estimate is %+v (%v)", got, err)
	}

	// With a short timeout, each call counts only a part. On a busy machine, the timeout grows until calls succeed.
	request := &ringdv1.CountKeysRequest{Bucket: []byte("many")}
	for timeout := 4 * time.Millisecond; ; {
		request.Timeout = durationpb.New(timeout)
		got, err := ranges.CountKeys(within(t), request)
		if err != nil && timeout < proctest.Within {
			timeout *= 2
		} else if request.Cursor = got.GetCursor(); request.Cursor == nil {
			if total := got.GetTotal(); total.GetKeys() != keys || total.GetValueBytes() != 3*keys || total.Estimated {
				t.Errorf("the count is %v (%v)", total, err)
			}
			break
		}
	}

	fillRange(t, c.Bucket("large"), 10, strconv.Itoa, func(int) []byte { return make([]byte, 600<<10) })
	page, err := ranges.ListRange(within(t), &ringdv1.ListRangeRequest{Bucket: []byte("large"), Values: true})
	if err != nil || len(page.Items) != 2 || page.Cursor == nil {
		t.Errorf("a page has %d large values (%v)", len(page.GetItems()), err)
	}
}

func TestRangesInRingctl(t *testing.T) {
	t.Parallel()
	m := proctest.Start(t, 1).Members[0]
	if out := ctl(t, m, "bucket-type", "create", "history", "--separator", "/"); !strings.Contains(out, `"/"`) {
		t.Errorf("the type is\n%s", out)
	}
	for key, value := range map[string]string{"al/2": "tea", "al/1": "milk", "al/3": "two\nlines", "bo/1": "eggs"} {
		ctl(t, m, "put", "orders", key, value, "--bucket-type", "history")
	}
	for command, want := range map[string]string{
		"keys orders --sorted --r quorum":                       "al/1\nal/2\nal/3\nbo/1\n",
		"keys orders --prefix al/ --reverse --limit 2 --values": "al/3\t\"two\\nlines\"\nal/2\ttea\n",
		"keys orders --start al/3 --end bo/1 -o json":           `{"key":"al/3"}` + "\n",
		"keys b3JkZXJz --base64 --prefix Ym8v --null":           "bo/1\x00",
		"count orders --prefix al/":                             "keys: 3, bytes of values: 16\n",
	} {
		if got := ctl(t, m, append(strings.Fields(command), "--bucket-type", "history")...); got != want {
			t.Errorf("%s prints %q, want %q", command, got, want)
		}
	}
}
