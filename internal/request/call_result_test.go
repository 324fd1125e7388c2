package request

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/format/callresult"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// largeResults is a cluster whose service runs under a quota, and has results that no receipt keeps.
type largeResults struct {
	*partlyDown
	onlyReads bool
	// duringCall, if set, is called during the next call. Its error is the outcome of that call.
	duringCall func() error
	// resultsErr fails all reads and writes of stored results.
	resultsErr error
	// resultWrites counts the writes of results.
	resultWrites int
}

type roomyQuota struct{ fullTypes }

func (roomyQuota) Check(account.Range) error { return nil }

func newLargeResults(t *testing.T) *largeResults {
	c := &largeResults{partlyDown: newPartlyDown(t)}
	c.core = New(c, nil)
	t.Cleanup(c.core.Close)
	c.core.EnforceQuotas(roomyQuota{fullTypes{replica.DefaultBucketType}})
	return c
}

func (c *largeResults) Call(_ context.Context, call replica.Call) (replica.CallAnswer, error) {
	c.calls = append(c.calls, call)
	answer := replica.CallAnswer{Body: bytes.Repeat([]byte("1"), 2<<10)}
	if c.onlyReads {
		answer.Code = callresult.CodeOnlyRead
	}
	during := c.duringCall
	if during == nil {
		return answer, nil
	}
	c.duringCall = nil
	return answer, during()
}

func isResultKey(k replica.Key) bool {
	return strings.HasPrefix(k.Key, callresult.Key(replica.DefaultBucketType, "s", ""))
}

func (c *largeResults) Get(ctx context.Context, g replica.Get) (quorum.Result, error) {
	if isResultKey(g.Key) && c.resultsErr != nil {
		return quorum.Result{}, c.resultsErr
	}
	return c.partlyDown.Get(ctx, g)
}

func (c *largeResults) Write(ctx context.Context, w replica.Write) (quorum.Result, error) {
	if isResultKey(w.Key) && c.resultsErr != nil {
		return quorum.Result{}, c.resultsErr
	}
	result, err := c.partlyDown.Write(ctx, w)
	if isResultKey(w.Key) && err == nil {
		c.resultWrites++
	}
	return result, err
}

// The entity may have forgotten the id by the time of the retry.
func TestARetriedCallGetsItsStoredResultOrNone(t *testing.T) {
	c := newLargeResults(t)
	c.want("ok", keyedCall(0))
	c.want("ok", keyedCall(0))
	c.resultsErr = errBusy
	c.want("unknown", keyedCall(0))
	equal(t, "the calls", len(c.calls), 1)
}

func TestACallWithoutAStoredResultRunsAgainUnderItsID(t *testing.T) {
	c := newLargeResults(t)
	c.resultsErr = errBusy
	c.want("ok", keyedCall(0))
	c.resultsErr = nil
	c.want("ok", keyedCall(1))
	c.want("ok", keyedCall(0))
	if len(c.calls) != 3 || c.calls[2].Request != c.calls[0].Request {
		t.Fatalf("the calls are %+v", c.calls)
	}
	equal(t, "the second call makes the entity forget the first", c.calls[1].Request.Supersedes(c.calls[0].Request), false)
}

func TestARetriedCallThatHasOnlyReadIsResent(t *testing.T) {
	c := newLargeResults(t)
	c.onlyReads = true
	c.want("ok", keyedCall(0))
	c.want("ok", keyedCall(0))
	equal(t, "resent", []bool{c.calls[0].Resent, c.calls[1].Resent}, []bool{false, true})
	equal(t, "stored results", c.resultWrites, 0)
}

// Once a later attempt has ended, the entity may refuse the id of the first one as forgotten.
func TestAnOvertakenCallEndsLikeTheLaterAttempt(t *testing.T) {
	for name, c := range map[string]struct {
		onlyReads    bool
		outcome      error
		resultWrites int
	}{
		"it is refused, and the other has stored the result": {false, errLost, 1},
		"it is refused, and the other has only read":         {true, errLost, 0},
		"both have the result":                               {false, nil, 1},
	} {
		r := newLargeResults(t)
		r.onlyReads = c.onlyReads
		r.duringCall = func() error {
			r.want("ok", keyedCall(0))
			return c.outcome
		}
		equal(t, name, r.send(keyedCall(0)), "ok")
		equal(t, name+": stored results", r.resultWrites, c.resultWrites)
	}
}

// The next call with that idempotency key may have changed something, so its retry must not be resent.
func TestACallThatOutlastsItsReceiptDoesNotMarkTheNextOne(t *testing.T) {
	c := newLargeResults(t)
	c.onlyReads = true
	c.duringCall = func() error {
		c.now = c.now.Add(c.state.Settings.OnceWindow + time.Hour)
		c.duringCall = func() error { return errLost }
		c.want("unknown", keyedCall(0))
		return nil
	}
	c.want("ok", keyedCall(0))
	c.want("ok", keyedCall(0))
	equal(t, "resent", c.calls[2].Resent, false)
}
