//go:build nightly

package everything

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/released"
)

// application is a fixed amount of an ordinary program's work. It stays within its limits, and its clients share no keys.
type application struct {
	feature
	work func(*job, context.Context)
}

var (
	cartsApp    = application{feature{name: "carts", bucketType: "carts", bucket: "shop", create: "--sloppy"}, inRounds((*job).updateCart)}
	pipelineApp = application{feature{name: "Redis pipeline", bucketType: "redis", bucket: "0"}, (*job).loadByPipeline}
	burstsApp   = application{feature{name: "Redis bursts", bucketType: "redis", bucket: "0"}, (*job).writeBursts}
)

var applications = []application{
	cartsApp,
	{feature{name: "compare-and-set", bucketType: "names", bucket: "shop", create: "--strict"}, inRounds((*job).compareAndSet)},
	{feature{name: "transactions", bucketType: "balances", bucket: "shop", create: "--strict"}, inRounds((*job).transfer)},
	{feature{name: "ranges", bucketType: "history", bucket: "shop", create: "--separator /"}, inRounds((*job).appendAndList)},
	{feature{name: "queries", bucketType: "people", bucket: "shop", create: "--index city"}, inRounds((*job).putAndQuery)},
	{feature{name: "calls", bucketType: "services", bucket: "accounts", grantType: "calls"}, inRounds((*job).book)},
	{feature{name: "library puts", bucketType: "notes", bucket: "shop", create: "--sloppy", since: released.Quotas}, inRounds(putAsLibrary(requestID))},
	{feature{name: "library strict puts", bucketType: "contracts", bucket: "shop", create: "--strict"}, inRounds(putAsLibrary(idempotencyKey))},
	{feature{name: "library counters", bucketType: "likes", bucket: "shop", create: "--data counter"}, inRounds((*job).incrementAsLibrary)},
	pipelineApp,
	burstsApp,
	{feature{name: "feed with a rate", bucketType: "documents", bucket: "shop", create: "--feed --request-rate 20"}, (*job).followDocuments},
	{feature{name: "ordered", bucketType: "catalog", bucket: "shop", create: "--ordered", since: released.Quotas}, inRounds((*job).appendAndList)},
	{feature{name: "patches", bucketType: "shelves", bucket: "shop", create: "--strict", since: released.Quotas}, inRounds((*job).patch)},
	{feature{name: "quota", bucketType: "uploads", bucket: "shop", create: "--bytes-max 10MB", since: released.Quotas}, inRounds((*job).updateCart)},
	{feature{name: "messages", bucketType: "services", bucket: "letters", grantType: "calls", since: released.Quotas}, inRounds((*job).sendLetter)},
}

// job is one run of an application at one side.
type job struct {
	*place
	*tally
	side *side
	// prefix begins the job's keys. No other job of the side has it.
	prefix string
}

// Most applications have this many clients, and each client works for this many rounds.
const clients, rounds = 8, 5

var smallValue = []byte(strings.Repeat("v", 200))

// round is what a client does with one new key.
type round func(j *job, ctx context.Context, key string) error

// inRounds returns the work of clients that repeat r.
func inRounds(r round) func(*job, context.Context) {
	return func(j *job, ctx context.Context) {
		concurrently(clients, func(client int) {
			for i := range rounds {
				j.addErrors(r(j, ctx, fmt.Sprint(j.prefix, client, "-", i)))
			}
		})
	}
}

// concurrently calls f with each number below n, and waits for all calls.
func concurrently(n int, f func(i int)) {
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() { f(i) })
	}
	running.Wait()
}

func (j *job) updateCart(ctx context.Context, key string) error {
	_, errPut := j.bucket().Put(ctx, key, smallValue)
	read, errGet := j.bucket().Get(ctx, key)
	_, errReplace := j.bucket().Put(ctx, key, smallValue, client.Replaces(read.Context))
	return errors.Join(errPut, errGet, errReplace)
}

func (j *job) compareAndSet(ctx context.Context, key string) error {
	written, err := j.bucket().Put(ctx, key, smallValue, client.IfAbsent())
	if err != nil {
		return err
	}
	_, err = j.bucket().Put(ctx, key, smallValue, client.IfMatch(written.Context))
	return err
}

func (j *job) transfer(ctx context.Context, key string) error {
	b := j.bucket()
	_, err := j.w.app.Transact(ctx, client.Transaction{
		If:   []client.Condition{b.Absent(key + payer)},
		Then: []client.Operation{b.PutOp(key+payer, smallValue), b.PutOp(key+payee, smallValue)},
	})
	return err
}

func (j *job) appendAndList(ctx context.Context, key string) error {
	if _, err := j.bucket().Put(ctx, key+"/1", smallValue); err != nil {
		return err
	}
	return collections{values{j.place}}.lists(ctx, client.Range{Prefix: key + "/", Values: true}, string(smallValue))
}

func (j *job) putAndQuery(ctx context.Context, key string) error {
	if _, err := j.bucket().Put(ctx, key, fmt.Appendf(nil, `{"city":%q}`, key)); err != nil {
		return err
	}
	var matches []string
	for m, err := range j.bucket().Query(ctx, client.Query{Index: "city", Terms: client.OneOf(key)}) {
		if err != nil {
			return err
		}
		matches = append(matches, m.Key)
	}
	return same("the matches", matches, []string{key})
}

func (j *job) book(ctx context.Context, key string) error {
	_, err := accounts{j.place}.call(ctx, key, "book", 5)
	return err
}

func (j *job) patch(ctx context.Context, key string) error {
	_, err := j.bucket().JSONPatch(ctx, key, addOne, once)
	return err
}

func (j *job) sendLetter(ctx context.Context, key string) error {
	l := letters{j.place}
	if err := l.send(ctx, key+payer, key+payee, "paid"); err != nil {
		return err
	}
	return l.await(ctx, key+payee, "paid")
}

// write sends a write of the bucket over HTTP.
func (j *job) write(ctx context.Context, method, route, body string, header http.Header) error {
	_, err := webRequest{method, j.url(j.side.entry()) + route, body, header}.send(ctx, j.side.web)
	return err
}

func putAsLibrary(headers retryHeaders) round {
	return func(j *job, ctx context.Context, key string) error {
		first, _ := headers()
		return j.write(ctx, http.MethodPut, "/keys/"+key, string(smallValue), first)
	}
}

func (j *job) incrementAsLibrary(ctx context.Context, key string) error {
	first, _ := idempotencyKey()
	return j.write(ctx, http.MethodPost, "/counters/"+key, "", first)
}

const pipelineCommands = 300

// loadByPipeline does what "redis-cli --pipe" does.
func (j *job) loadByPipeline(ctx context.Context) {
	commands := make([]string, pipelineCommands)
	for i := range commands {
		commands[i] = fmt.Sprint("set ", j.prefix, i, " value")
	}
	j.addErrors(j.side.redis[0].pipeline(ctx, commands...)...)
}

// burstClients is how many clients write at the same moment.
const burstClients = 16

// writeBursts counts the turns of its best burst, because a busy machine can only add some. It counts them only
// between distant members. Near ones may answer the first write before the last is sent.
func (j *job) writeBursts(ctx context.Context) {
	const bursts = 3
	fewest := float64(burstClients)
	for i := range bursts {
		late, err := j.writeBurst(ctx, fmt.Sprint(j.prefix, i))
		j.addErrors(err)
		fewest = min(fewest, late)
	}
	if j.side.proxy.delay.Load() > 0 {
		j.add(turns, fewest, "an MSET that began after another had been answered")
	}
}

// writeBurst has each client send an MSET of 40 keys. It returns how many of them began after the first answer.
func (j *job) writeBurst(ctx context.Context, prefix string) (late float64, _ error) {
	scrapeOnce := sync.OnceValues(func() (metrics, error) { return j.side.scrape(ctx, j.side.web) })
	concurrently(burstClients, func(client int) {
		command := "mset"
		for key := range 40 {
			command += fmt.Sprintf(" {%s-%d}%d value", prefix, client, key)
		}
		j.addErrors(j.side.redis[client].pipeline(ctx, command)...)
		_, _ = scrapeOnce() // the result is read below
	})
	atFirstAnswer, errFirst := scrapeOnce()
	atEnd, errEnd := j.side.scrape(ctx, j.side.web)
	const begun = "ringd_redis_writes_total"
	return atEnd[begun] - atFirstAnswer[begun], errors.Join(errFirst, errEnd)
}

// followDocuments writes large values, which use little of the type's request_rate, while programs follow the feed.
func (j *job) followDocuments(ctx context.Context) {
	const (
		readers, documents = 16, 2
		// lagMax is how long readers wait for the changes, which usually take milliseconds.
		lagMax = 6 * time.Second
	)
	j.ignore(peerBytes) // they differ fivefold between runs, as readers may get a value from any owner
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp()
	var following, reading sync.WaitGroup
	following.Add(readers)
	for range readers {
		reading.Go(func() {
			got, err := j.readChanges(ctx, documents, sync.OnceFunc(following.Done))
			j.add(failures, float64(documents-got), fmt.Sprintf("a reader has %d of %d changes: %v", got, documents, err))
		})
	}
	following.Wait()
	for i := range documents {
		j.addErrors(j.write(ctx, http.MethodPut, fmt.Sprint("/keys/", j.prefix, i), strings.Repeat("x", 300e3), nil))
	}
	defer time.AfterFunc(lagMax, hangUp).Stop()
	reading.Wait()
}

// readChanges follows the feed until it has the wanted number of changes. It calls ready when it waits for them, or has failed.
func (j *job) readChanges(ctx context.Context, want int, ready func()) (got int, _ error) {
	defer ready()
	events, err := webRequest{url: j.url(j.side.entry()) + "/changes?from=now"}.open(ctx, j.side.web)
	if err != nil {
		return 0, err
	}
	defer events.Close()
	for lines := bufio.NewReader(events); got < want; {
		line, err := lines.ReadString('\n')
		switch {
		case err != nil:
			return got, err
		case strings.Contains(line, "caught_up"):
			ready()
		case strings.Contains(line, `"key":"`+j.prefix):
			got++
		}
	}
	return got, nil
}
