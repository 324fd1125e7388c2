package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/client/coord"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/replica"
)

// A queue is a row of the table.
type queue struct {
	name       string
	members    int      // 0 means three
	memberKind string   // empty means plainMember
	setup      []string // commands of ringctl
	prepare    func(context.Context, *trial) (workload, error)
}

func (q queue) String() string { return q.name }

// A workload fills a queue.
type workload struct {
	// request makes one attempt at the request with the number i.
	request func(ctx context.Context, i int) error
	// arrived counts the requests that have passed the queue. It is nil if their answers show that.
	arrived counter
	// backlog, if not nil, counts what acknowledged requests have left to do.
	backlog counter
}

type counter func(context.Context) (int, error)

// read retries for long, because an overloaded cluster may refuse to count.
func (c counter) read(ctx context.Context) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, drainWithin)
	defer cancel()
	for {
		n, err := c(ctx)
		if err == nil || !clock.Sleep(ctx, drainPollEvery) {
			return n, err
		}
	}
}

const (
	createPlain  = "bucket-type create bench"
	createStrict = createPlain + " --strict"
	// hotKeys is the number of keys, locks or receivers that all requests share.
	hotKeys = 4
)

// queues has those that take longest first.
var queues = []queue{
	{name: "receipts", setup: []string{createPlain, "settings set once_window 30s"}, prepare: receipts},
	{name: "expiry", setup: []string{createPlain}, prepare: expiry},
	{name: "tombstones", setup: []string{createPlain, "settings set anti_entropy_every 10s"}, prepare: tombstones},
	{name: "redis-pages", prepare: redisPages},
	{name: "messages", memberKind: memberWithJobs, prepare: jobsOf(sendMessage)},
	{name: "timers", memberKind: memberWithJobs, prepare: jobsOf(setTimer)},
	{name: "hints", members: 4, setup: []string{createPlain}, prepare: hints},
	{name: "redis-transactions", prepare: redisTransactions},
	{name: "transactions", setup: []string{createStrict}, prepare: transactions},
	{name: "locks", setup: []string{createStrict}, prepare: locks},
	{name: "groups", setup: []string{createPlain + " --feed"}, prepare: groups},
	{name: "links", setup: []string{createPlain}, prepare: linked},
	{name: "mirrors", setup: []string{createStrict}, prepare: linked},
}

var value = make([]byte, 100)

func (c *cluster) bucket() *client.Bucket { return c.client.BucketType("bench").Bucket("bench") }

func (c *cluster) puts(options ...client.PutOption) func(context.Context, int) error {
	return func(ctx context.Context, i int) error {
		_, err := c.bucket().Put(ctx, strconv.Itoa(i), value, options...)
		return err
	}
}

func keysIn(b *client.Bucket) counter {
	return func(ctx context.Context) (int, error) {
		count, err := b.CountKeys(ctx, "")
		return int(count.Keys), err
	}
}

// notRemoved estimates garbage from a metric that counts perRequest removals for each request. It
// allows for 2% that the metric misses, such as deletions that have timed out and still took effect.
func (t *trial) notRemoved(metric string, perRequest int) counter {
	return func(ctx context.Context) (int, error) {
		removed, err := t.metric(ctx, metric)
		return max(int(t.acknowledged.Load())*98/100-removed/perRequest, 0), err
	}
}

func receipts(_ context.Context, t *trial) (workload, error) {
	web := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}
	put := func(ctx context.Context, i int) error {
		at := t.members[rand.N(len(t.members))].At.HTTP
		url := fmt.Sprintf("http://%s/v1/types/bench/buckets/bench/keys/%d", at, i)
		request, err := http.NewRequestWithContext(ctx, http.MethodPut, url, strings.NewReader("v"))
		if err != nil {
			return err
		}
		request.Header.Set("Idempotency-Key", fmt.Sprint("request-", i))
		response, err := web.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if response.StatusCode != http.StatusNoContent {
			return fmt.Errorf("%s: %s", response.Status, body)
		}
		return err
	}
	return workload{request: put, backlog: t.notRemoved("ringd_expired_deleted_total", 1)}, nil
}

func expiry(_ context.Context, t *trial) (workload, error) {
	put := t.puts(client.WithTTL(2 * time.Second))
	return workload{request: put, backlog: t.notRemoved("ringd_expired_deleted_total", 1)}, nil
}

func tombstones(_ context.Context, t *trial) (workload, error) {
	put := t.puts()
	putAndDelete := func(ctx context.Context, i int) error {
		if err := put(ctx, i); err != nil {
			return err
		}
		_, err := t.bucket().Delete(ctx, strconv.Itoa(i))
		return err
	}
	return workload{request: putAndDelete, backlog: t.notRemoved("ringd_deletes_reaped_total", len(t.members))}, nil
}

func hints(_ context.Context, t *trial) (workload, error) {
	stored := func(ctx context.Context) (int, error) { return t.metric(ctx, "ringd_hints") }
	return workload{request: t.puts(), backlog: stored}, nil
}

// redis sends commands to any member on a new connection, and hangs up when ctx ends.
func (c *cluster) redis(ctx context.Context, commands ...[]string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", c.members[rand.N(len(c.members))].At.Redis)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	replies, err := resp.Exchange(conn, resp.NewReader(conn), commands)
	for _, r := range replies {
		if r.Kind == resp.KindError {
			return errors.New(r.Text)
		}
	}
	return err
}

func redisPages(_ context.Context, t *trial) (workload, error) {
	elements := slices.Repeat([]string{strings.Repeat("x", 1000)}, 40)
	cacheList := func(ctx context.Context, i int) error {
		key := strconv.Itoa(i)
		push := append([]string{"RPUSH", key}, elements...)
		return t.redis(ctx, []string{"MULTI"}, push, []string{"EXPIRE", key, "2"}, []string{"EXEC"})
	}
	pages := t.client.BucketType(replica.RedisPagesType).Bucket(redisdb.Bucket(0))
	return workload{request: cacheList, backlog: keysIn(pages)}, nil
}

func hotKey(i int) string { return fmt.Sprint("hot", i%hotKeys) }

func redisTransactions(_ context.Context, t *trial) (workload, error) {
	return workload{request: func(ctx context.Context, i int) error {
		return t.redis(ctx, []string{"MSET", hotKey(i), "v", strconv.Itoa(i), "v"})
	}}, nil
}

func transactions(_ context.Context, t *trial) (workload, error) {
	b := t.bucket()
	return workload{request: func(ctx context.Context, i int) error {
		puts := []client.Operation{b.PutOp(hotKey(i), value), b.PutOp(strconv.Itoa(i), value)}
		_, err := t.client.Transact(ctx, client.Transaction{Then: puts})
		return err
	}}, nil
}

func locks(ctx context.Context, t *trial) (_ workload, err error) {
	var all [hotKeys]*coord.Lock
	for i := range all {
		if all[i], err = coord.NewLock(ctx, t.bucket(), hotKey(i), coord.DefaultTTL); err != nil {
			return workload{}, err
		}
	}
	return workload{request: func(waiting context.Context, i int) error {
		lease, err := all[i%hotKeys].Lock(waiting)
		if err != nil {
			return err
		}
		return lease.Unlock(ctx)
	}}, nil
}

func groups(ctx context.Context, t *trial) (workload, error) {
	var seen sync.Map
	var distinct atomic.Int64
	read := func() {
		for batch, err := range t.client.Changes(ctx, t.bucket(), client.InGroup("bench")) {
			if err != nil {
				return
			}
			for _, e := range batch.Events {
				if _, isRepeated := seen.LoadOrStore(e.Key, true); !isRepeated {
					distinct.Add(1)
				}
			}
		}
	}
	for range 2 {
		t.readers.Go(func() {
			for clock.Sleep(ctx, retryPause) {
				read()
			}
		})
	}
	arrived := func(context.Context) (int, error) { return int(distinct.Load()), nil }
	return workload{request: t.puts(), arrived: arrived}, nil
}

// linked replicates the keys to a site of one member.
func linked(ctx context.Context, t *trial) (workload, error) {
	t.site = &cluster{config: t.config, dir: t.dir + "-site"}
	if err := t.site.start(ctx, plainMember, 1); err != nil {
		return workload{}, err
	}
	link := "site link home " + t.members[0].At.GRPC + " --as standby --bucket-type bench --direction pull"
	if err := t.site.run(ctx, link, "site status --wait 1m"); err != nil {
		return workload{}, err
	}
	// A count of the site's keys takes much of its CPU time, so only the backlog uses one.
	received := func(ctx context.Context) (int, error) {
		return t.site.metric(ctx, `ringd_site_keys_total{bucket_type="bench",direction="in",site="home"}`)
	}
	missing := func(ctx context.Context) (int, error) {
		stored, err := keysIn(t.site.bucket())(ctx)
		return max(int(t.acknowledged.Load())-stored, 0), err
	}
	return workload{request: t.puts(), arrived: received, backlog: missing}, t.site.limit()
}
