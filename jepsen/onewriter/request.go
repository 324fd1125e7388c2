package onewriter

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// frontEnd is one of the public interfaces.
type frontEnd string

const (
	viaHTTP    frontEnd = "HTTP"
	viaGRPC    frontEnd = "gRPC"
	viaClient  frontEnd = "the Go client"
	viaRingctl frontEnd = "ringctl"
	viaRedis   frontEnd = "the Redis port"
)

var allDoors = []frontEnd{viaHTTP, viaGRPC, viaClient, viaRingctl, viaRedis}

// pickFrontEnd picks ringctl seldom, because a process costs as much as a hundred requests.
func pickFrontEnd(rng *rand.Rand) frontEnd {
	if chance(rng, 3) {
		return viaRingctl
	}
	return pick(rng, viaHTTP, viaGRPC, viaClient)
}

// sender sends a request through one front end, and records the answer in it.
type sender func(context.Context, *request) error

// frontEndSenders has an operation's sender for each front end, or nil where a front end lacks the operation.
type frontEndSenders struct{ http, grpc, client, ringctl, redis sender }

func (d frontEndSenders) of(which frontEnd) sender {
	return map[frontEnd]sender{
		viaHTTP:    d.http,
		viaGRPC:    d.grpc,
		viaClient:  d.client,
		viaRingctl: d.ringctl,
		viaRedis:   d.redis,
	}[which]
}

// draw returns the wanted front end if the row has it, and otherwise another.
func (d frontEndSenders) draw(rng *rand.Rand, wanted frontEnd) frontEnd {
	if d.of(wanted) != nil {
		return wanted
	}
	if d.redis != nil {
		return viaRedis
	}
	cheap := filter(allDoors, func(which frontEnd) bool { return d.of(which) != nil && which != viaRingctl })
	if len(cheap) > 0 {
		return pick(rng, cheap...)
	}
	return viaRingctl
}

// deliveryMode is a delivery mode, named as in HTTP and ringctl.
type deliveryMode string

const (
	atLeastOnce deliveryMode = "at-least-once"
	atMostOnce  deliveryMode = "at-most-once"
	exactlyOnce deliveryMode = "exactly-once"
)

// condition is the condition of a write.
type condition int

const (
	always condition = iota
	ifAbsent
	ifMatch
	ifExists
)

// request is an operation or a read, in the terms that all front ends share.
type request struct {
	*bucket
	// key is nil if the request is about the whole bucket.
	key      *key
	rng      *rand.Rand
	frontEnd frontEnd
	at       *member
	// text describes the generated request.
	text string

	delivery deliveryMode
	id       client.RequestID
	// idempotencyKey is a random text that is sent in place of id, if it is set.
	idempotencyKey string
	// quorum is the w of a write, or the r of a read. It is empty for the type's default.
	quorum string
	// timeout is 0 for the default.
	timeout time.Duration

	value       string
	isJSONPatch bool
	// ttl is 0 for the type's default.
	ttl       time.Duration
	keepsTTL  bool
	overwrite bool
	context   []byte
	condition condition
	// impliesMatch is set if the condition ifMatch is not sent, because the context of a strict key implies it.
	impliesMatch bool
	changes      []model.Change
	commands     [][]string
	// values are those of a batch, by key.
	values map[string]string
	// transaction is what a transaction asks, and before is the snapshot that it may rely on.
	transaction transaction
	before      *request
	// file is what an import reads.
	file string
	// prefix, after and reverse are those of a range, and terms is the condition of a query.
	prefix, after string
	reverse       bool
	terms         queryTerms
	isQuery       bool
	// group is the value that a query asks of the leading field of compoundIndex. It is empty for the simple index.
	group string

	// asJSON is set if values travel as JSON in HTTP's documents, and not as strings.
	asJSON bool

	// answer is the reply to a write, in the model's format.
	answer string
	// verdict is the last answer to a transaction. It counts only if isAnswered says that the outcome is known.
	verdict    txnResult
	isAnswered bool
	// failed has the errors of a batch's items, by key.
	failed map[string]error
	// views are what a read has shown, by key. A get also sets context.
	views map[string]model.View
	// count is the answer of a count.
	count int
}

func (b *bucket) request(rng *rand.Rand, favourite *member) *request {
	q := &request{
		bucket: b, rng: rng, frontEnd: pickFrontEnd(rng), at: b.anyMember(rng), delivery: atLeastOnce,
		failed: map[string]error{}, views: map[string]model.View{}, asJSON: chance(rng, 50),
	}
	if b.isRecovered() {
		q.timeout = patientTimeout
	}
	if favourite != nil && chance(rng, 80) {
		q.at = favourite
	}
	return q
}

// lifetime returns how long what the request stores will live.
func (q *request) lifetime() time.Duration {
	if q.ttl == 0 {
		return q.typ.ttl
	}
	return q.ttl
}

func (q *request) route() string {
	text := fmt.Sprintf("by %s at %v", q.frontEnd, q.at)
	if q.frontEnd == viaClient {
		text = "by " + string(q.frontEnd)
	}
	if q.delivery != atLeastOnce {
		text += ", " + string(q.delivery)
	}
	if q.idempotencyKey != "" {
		text += " with a random key"
	}
	if q.quorum != "" {
		text += ", quorum " + q.quorum
	}
	return text
}

// Each front end wraps its errors in one of these. An error that is none of them leaves the outcome unknown.
var (
	// errRefused says that nothing was applied, and that the same request may succeed later.
	errRefused = errors.New("refused")
	// errInvalid says that the request will never be served, or that its answer makes no sense. No fault explains that.
	errInvalid  = errors.New("invalid")
	errUnmet    = errors.New(model.Unmet)
	errNotFound = errors.New(model.NotFound)
)

// requestWithin bounds a request. It is far above the members' timeouts, so that their verdict is what is judged.
const requestWithin = 40 * time.Second

// send sends the request through its front end. A condition that is not met, and a missing key, are answers.
func (q *request) send(ctx context.Context, d frontEndSenders) error {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	err := d.of(q.frontEnd)(ctx, q)
	for _, answer := range []error{errUnmet, errNotFound} {
		if errors.Is(err, answer) {
			q.answer = answer.Error()
			return nil
		}
	}
	return err
}

// show adds a part of a key to the read's result.
func (q *request) show(key, name, value string) {
	if q.views[key] == nil {
		q.views[key] = model.View{}
	}
	q.views[key][name] = value
}

// showName records a key that a listing has named.
func (q *request) showName(key string) error {
	if q.views[key] != nil {
		return fmt.Errorf("%w: %s is listed twice", errInvalid, key)
	}
	q.show(key, "", "")
	return nil
}
