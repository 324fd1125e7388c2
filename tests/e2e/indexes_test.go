package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// matches returns the matches of q as "term key". It reads them in pages of seven.
func matches(ctx context.Context, b *client.Bucket, q client.Query) (got []string, _ error) {
	q.Limit = 7
	for cursor := (client.Cursor{}); cursor != nil; {
		for page, err := range b.QueryPages(ctx, q, client.After(cursor)) {
			if err != nil {
				return nil, err
			}
			for _, m := range page.Items {
				got = append(got, m.Term+" "+m.Key)
			}
			cursor = page.Cursor
		}
	}
	return got, nil
}

// wantMatches waits until a query is answered. The first answer must be right.
func wantMatches(t *testing.T, b *client.Bucket, q client.Query, want ...string) {
	t.Helper()
	var got []string
	wait.For(t, "an answer to the query", func(ctx context.Context) (err error) {
		got, err = matches(ctx, b, q)
		return err
	})
	if !slices.Equal(got, want) {
		t.Errorf("%s:\n got %q\nwant %q", b.Type(), got, want)
	}
}

// One owner misses a new index and many changes. Then it is one of only two that are left.
func TestQueriesWithAStaleOwner(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 3)
	ctl(t, cluster.Members[0], "settings", "set", "anti_entropy_every", "0")
	buckets := []*client.Bucket{
		rangedBucket(t, cluster, &ringdv1.BucketType{Name: "plain"}),
		rangedBucket(t, cluster, &ringdv1.BucketType{Name: "agreed", Strict: true, Separator: "/"}),
	}
	const keys = 60
	key := func(i int) string { return fmt.Sprintf("%d/%02d", i%2, i) }
	put := func(b *client.Bucket, i, n int) {
		value := fmt.Appendf(nil, `{"a":{"n":%d},"pad":"%*s"}`, n, i%3*3000, "") // some are stored apart
		wait.For(t, "a put", func(ctx context.Context) error {
			_, err := b.Put(ctx, key(i), value, client.Overwrite())
			return err
		})
	}
	for _, b := range buckets {
		for i := range keys {
			put(b, i, i)
		}
	}
	cluster.Members[2].Stop()
	var all, odd []string
	for i := 9; i <= 50; i++ {
		if match := fmt.Sprint(i, " ", key(i)); i%5 != 0 {
			if all = append(all, match); i%2 == 1 {
				odd = slices.Insert(odd, 0, match)
			}
		}
	}
	for _, b := range buckets {
		ctl(t, cluster.Members[0], "bucket-type", "update", b.Type(), "--index", "a.n")
		for i := 0; i < keys; i += 5 {
			put(b, i, -i)
		}
	}
	cluster.Members[2].Start()
	cluster.WaitServing()
	cluster.Members[1].Kill()
	for _, b := range buckets {
		wantMatches(t, b, client.Query{Index: "a.n", Terms: client.Between("9", "50")}, all...)
		wantMatches(t, b, client.Query{Index: "a.n", Terms: client.Between("9", "50"), KeyPrefix: "1/", Reverse: true}, odd...)
		wantMatches(t, b, client.Query{Index: "a.n", Terms: client.AtMost("-50")}, "-55 1/55", "-50 0/50")
	}
}

// A query goes by the values that a read shows.
func TestQueriesOfHiddenValues(t *testing.T) {
	t.Parallel()
	b := rangedBucket(t, proctest.Start(t, 1), &ringdv1.BucketType{Name: "people", Indexes: []string{"city"}})
	long, expired := strings.Repeat("x", 300), client.WithExpiry(time.Now().Add(-time.Hour))
	put := func(key, city string, options ...client.PutOption) {
		if _, err := b.Put(within(t), key, fmt.Appendf(nil, `{"city":%q}`, city), options...); err != nil {
			t.Fatal(err)
		}
	}
	put("both", "Bern")
	put("both", "Oslo")
	put("both", "Rome", expired)
	put("expired", "Bern", expired)
	put("long1", long+"1")
	put("long2", long+"2")
	wantMatches(t, b, client.Query{Index: "city", Terms: client.Between("A", "Z")}, "Bern both", "Oslo both")
	wantMatches(t, b, client.Query{Index: "city", Terms: client.Equal(long + "2")}, long+"2 long2")
	wantMatches(t, b, client.Query{Index: "city", Terms: client.Equal("")})
	if _, err := b.Put(within(t), "k", []byte(`{"city":[`+strings.Repeat("1,", 1000)+"1]}")); !errors.Is(err, client.ErrInvalid) {
		t.Errorf("a put with 1,001 terms: %v", err)
	}
}

func TestQueriesInRingctl(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 1)
	m := cluster.Members[0]
	for key, value := range map[string]string{"al": `{"age":9,"city":"Bern"}`, "bo": `{"age":"10","city":"a\tb"}`, "cy": "no JSON"} {
		ctl(t, m, "put", "people", key, value, "--meta", "owner="+key)
	}
	ctl(t, m, "bucket-type", "update", "default", "--index", "age", "--index", "city", "--index", "meta:owner")
	for command, want := range map[string]string{
		"city Bern":                      "al\n",
		"city --reverse --terms":         "bo\t\"a\\tb\"\nal\tBern\n",
		"age --from 9 --to 10 -o json":   `{"key":"al","term":9}` + "\n" + `{"key":"bo","term":"10"}` + "\n",
		"age --from 1 --to 2 --as-text":  "bo\n",
		"age --after 9":                  "bo\n",
		"age --before 10 --count":        "1\n",
		"age --equal 10 --equal 9.0":     "al\nbo\n",
		"age --limit 1":                  "al\n",
		"meta:owner --prefix c --values": "cy\tno JSON\n",
	} {
		if got := ctl(t, m, strings.Fields("query people "+command)...); got != want {
			t.Errorf("%s prints %q, want %q", command, got, want)
		}
	}

	b := cluster.Client().Bucket("people")
	ctl(t, m, "bucket-type", "update", "default", "--remove-index", "city")
	if _, err := matches(within(t), b, client.Query{Index: "city"}); !errors.Is(err, client.ErrInvalid) {
		t.Errorf("a query of a removed index: %v", err)
	}
	ctl(t, m, "put", "people", "al", `{"city":"Oslo"}`, "--overwrite")
	ctl(t, m, "bucket-type", "update", "default", "--index", "city")
	wantMatches(t, b, client.Query{Index: "city"}, "Oslo al", "a\tb bo")
}

func TestOrderedTypeInRingctl(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 1)
	m := cluster.Members[0]
	says := func(at *proctest.Process, command, want string) {
		t.Helper()
		if got := ctl(t, at, strings.Fields(command)...); !strings.Contains(got, want) {
			t.Errorf("%s prints %q, want %q", command, got, want)
		}
	}
	ctl(t, m, "put", "logs", "c", "v")
	says(m, "bucket-type update default --ordered", "index of keys: ")
	ctl(t, m, "put", "logs", "a", "v")
	ctl(t, m, "bucket-type", "update", "default", "--ordered=false")
	ctl(t, m, "put", "logs", "b", "v")
	ctl(t, m, "bucket-type", "update", "default", "--ordered")
	says(m, "keys logs --sorted", "a\nb\nc\n")

	backups, restored := t.TempDir(), proctest.Start(t, 1).Members[0]
	ctl(t, m, "backup", backups)
	ctl(t, restored, "restore", backups)
	says(restored, "bucket-type describe default -o json", `"ordered"`)
	says(restored, "keys logs --sorted", "a\nb\nc\n")
}
