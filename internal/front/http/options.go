package http

import (
	"encoding/base64"
	"errors"
	"strconv"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

// requestOptions are the parsed parameters and headers of a request.
type requestOptions struct {
	r, pr, w, pw, dw *ringdv1.Count
	sloppy           *bool
	timeout          *durationpb.Duration
	delivery         ringdv1.Delivery
	// requestID is from Ringd-Request-Id if isResendable is set, and otherwise an idempotency key.
	requestID              []byte
	isResendable, isResent bool
	isFirstAttempt         bool
	isSeriesInsert         bool // requestID is from clientseries.ParseInsert

	ttl      *durationpb.Duration
	expiry   *int64
	keepsTTL bool
	// These are the causal contexts from the headers Ringd-Context and If-Match, or nil if the header
	// is absent. The context of a key that was never written is empty, not nil.
	context, ifMatch []byte
	ifAbsent         bool
	asJSON           bool
	unless           string // the If-None-Match of a read
	metadata         map[string]string
	contentType      *string // the content type that a patch sets
	returns          ringdv1.PutRequest_Return

	cursor, element []byte
	fields          []*ringdv1.Field
	countOnly       bool
	limit           uint32
	by              *int64

	prefix, start, after, end []byte
	reverse, values, estimate bool

	index             string
	where             map[string][]byte
	equal             [][]byte
	before, keyPrefix []byte
	asText, withKeys  bool
	wait              time.Duration

	leaseID string
	token   uint64

	fromNow       bool
	positions     []*ringdv1.FeedPosition
	collection    []byte
	untilCaughtUp bool
	reader        string
	pollWait      *durationpb.Duration

	queue        string
	resubscribes bool
}

var (
	paramR  = countParam("r", "How many owners have to answer", func(o *requestOptions) **ringdv1.Count { return &o.r })
	paramPR = countParam("pr", "How many answers have to come from owners, not fallbacks",
		func(o *requestOptions) **ringdv1.Count { return &o.pr })
	paramW = countParam("w", "How many owners have to acknowledge", func(o *requestOptions) **ringdv1.Count {
		return &o.w
	})
	paramPW = countParam("pw", "How many acknowledgements have to come from owners, not fallbacks",
		func(o *requestOptions) **ringdv1.Count { return &o.pw })
	paramDW = countParam("dw", "How many acknowledgements have to be on disk", func(o *requestOptions) **ringdv1.Count {
		return &o.dw
	})

	paramSloppy = &param{
		name: "sloppy", schema: boolean, doc: "Whether fallbacks may stand in for owners that are away.",
		set: func(o *requestOptions, v string) error {
			sloppy, err := parseBool(v)
			o.sloppy = &sloppy
			return err
		},
	}
	paramTimeout = &param{
		name: "timeout", schema: text, doc: "How long the member may take, such as 500ms.",
		set: func(o *requestOptions, v string) (err error) { o.timeout, err = parseDuration(v); return err },
	}
	paramDelivery = &param{
		name: "delivery", schema: text, doc: "at-most-once, at-least-once, or exactly-once with an Idempotency-Key.",
		set: func(o *requestOptions, v string) (err error) { o.delivery, err = parseDelivery(v); return err },
	}
	paramIdempotencyKey = &param{
		name:     "Idempotency-Key",
		isHeader: true,
		schema:   text,
		doc:      "Any text of up to 255 bytes, such as a random UUID. All attempts of a request with it have one effect together.",
		set: func(o *requestOptions, v string) (err error) {
			o.requestID, err = parseIdempotencyKey(v)
			return err
		},
	}

	paramTTL = &param{
		name: "ttl", schema: text, doc: "How long the value or the lease lasts, such as 30m.",
		set: func(o *requestOptions, v string) (err error) { o.ttl, err = parseTTL(v); return err },
	}
	paramExpiry = &param{
		name: "expiry", schema: text, doc: "When the value expires, in RFC 3339, or never.",
		set: func(o *requestOptions, v string) (err error) { o.expiry, err = parseExpiry(v); return err },
	}
	paramKeepTTL = &param{
		name:   "keep_ttl",
		schema: boolean,
		doc:    "A strict key that has a value keeps its expiry, so that ttl and expiry count only for a new key.",
		set:    func(o *requestOptions, v string) (err error) { o.keepsTTL, err = parseBool(v); return err },
	}
	paramContext = &param{
		name:     "Ringd-Context",
		isHeader: true,
		schema:   text,
		doc:      "The context of the read whose values the write replaces. For a strict key, it counts as If-Match.",
		set:      func(o *requestOptions, v string) (err error) { o.context, err = parseContext(v); return err },
	}
	paramIfMatch = &param{
		name:     "If-Match",
		isHeader: true,
		schema:   text,
		doc:      "The context of a read. The write is refused if the key has changed since. With *, it is refused if the key has no value. Only for strict bucket types.",
		set: func(o *requestOptions, v string) (err error) {
			if v == ringdv1.AnyValue {
				o.ifMatch = []byte(v)
				return nil
			}
			o.ifMatch, err = parseContext(v)
			return err
		},
	}
	paramIfAbsent = &param{
		name:     "If-None-Match",
		isHeader: true,
		schema:   text,
		doc:      "With *, the write is refused if the key has a value. Only for strict bucket types.",
		set: func(o *requestOptions, v string) error {
			o.ifAbsent = v == "*"
			if !o.ifAbsent {
				return errUse("*, which writes only if the key has no value")
			}
			return nil
		},
	}
	paramUnless = &param{
		name: "If-None-Match", isHeader: true, schema: text, doc: "The ETag of a value that the caller has already.",
		set: func(o *requestOptions, v string) error { o.unless = v; return nil },
	}
	paramMetadata = &param{
		name: headerMetadata.name, isHeader: true, schema: text, doc: headerMetadata.doc,
		set: func(o *requestOptions, v string) (err error) { o.metadata, err = parseMetadata(v); return err },
	}

	paramCursor = &param{
		name: "cursor", schema: text, doc: "The cursor of an earlier answer, after which this one begins.",
		set: func(o *requestOptions, v string) (err error) {
			o.cursor, err = base64.RawURLEncoding.DecodeString(v)
			if err != nil {
				return errUse("the cursor of an earlier answer")
			}
			return nil
		},
	}
	paramField = &param{
		name:    "field",
		repeats: true,
		schema:  schema{"type": "array", "items": text},
		doc:     "The path to a field of a map, each step as KIND:NAME.",
		set: func(o *requestOptions, v string) error {
			f, err := parseField(v)
			o.fields = append(o.fields, f)
			return err
		},
	}
	paramElement = &param{
		name: "element", schema: text, doc: "The answer has only this element, if the set has it.",
		set: func(o *requestOptions, v string) error { o.element = append([]byte{}, v...); return nil },
	}
	paramCount = &param{
		name: "count", schema: boolean, doc: "The answer has the number of entries instead of the entries.",
		set: func(o *requestOptions, v string) (err error) { o.countOnly, err = parseBool(v); return err },
	}
	paramLimit = &param{
		name: "limit", schema: integer, doc: "How many entries the answer may have, up to 1,000.",
		set: func(o *requestOptions, v string) (err error) { o.limit, err = parseUint32(v); return err },
	}
	paramBy = &param{
		name: "by", schema: integer, doc: "What is added. It may be negative, and is 1 by default.",
		set: func(o *requestOptions, v string) error {
			by, err := strconv.ParseInt(v, 10, 64)
			o.by = &by
			if err != nil {
				return errUse("a whole number from -2^63 to 2^63-1")
			}
			return nil
		},
	}

	paramPrefix = &param{
		name: "prefix", schema: text, doc: "Only keys that begin with this.",
		set: func(o *requestOptions, v string) error { o.prefix = []byte(v); return nil },
	}
	paramStart = &param{
		name: "start", schema: text, doc: "Only keys that are not below this.",
		set: func(o *requestOptions, v string) error { o.start = []byte(v); return nil },
	}
	paramAfter = &param{
		name: "after", schema: text, doc: "In place of start: only keys that are above this.",
		set: func(o *requestOptions, v string) error { o.after = []byte(v); return nil },
	}
	paramEnd = &param{
		name: "end", schema: text, doc: "Only keys that are below this.",
		set: func(o *requestOptions, v string) error { o.end = []byte(v); return nil },
	}
	paramReverse = &param{
		name: "reverse", schema: boolean, doc: "The highest key comes first.",
		set: func(o *requestOptions, v string) (err error) { o.reverse, err = parseBool(v); return err },
	}
	paramValues = &param{
		name: "values", schema: boolean, doc: "The answer has the siblings and the context of each key.",
		set: func(o *requestOptions, v string) (err error) { o.values, err = parseBool(v); return err },
	}
	paramEstimate = &param{
		name: "estimate", schema: boolean, doc: "The member may count only some partitions, and multiply.",
		set: func(o *requestOptions, v string) (err error) { o.estimate, err = parseBool(v); return err },
	}

	paramLeaseID = &param{
		name:   "lease_id",
		schema: text,
		doc:    "Names the lease. To take a lock, draw a random one of 16 to 128 bytes, and keep it for retries.",
		set:    func(o *requestOptions, v string) error { o.leaseID = v; return needText(v) },
	}
	paramToken = &param{
		name: "token", schema: text, doc: "The fencing token of the lease.",
		set: func(o *requestOptions, v string) (err error) {
			o.token, err = strconv.ParseUint(v, 10, 64)
			if err != nil {
				return errUse("the token of the lease")
			}
			return nil
		},
	}

	paramFrom = &param{
		name:   "from",
		schema: text,
		doc:    "With now, a reader without a position gets only later changes. With start, the default, it first gets every key.",
		set: func(o *requestOptions, v string) error {
			o.fromNow = v == "now"
			if !o.fromNow && v != "start" {
				return errors.New("use now or start; to resume from a saved position, send it in the header Last-Event-ID")
			}
			return nil
		},
	}
	paramLastEventID = &param{
		name:     "Last-Event-Id",
		isHeader: true,
		schema:   text,
		doc:      "The id of the last event position that the reader has handled.",
		set: func(o *requestOptions, v string) (err error) {
			if v != "" {
				o.positions, err = parsePosition(v)
			}
			return err
		},
	}
)

func countParam(name, doc string, field func(*requestOptions) **ringdv1.Count) *param {
	return &param{
		name: name, schema: text, doc: doc + ": " + countForm + ".",
		set: func(o *requestOptions, v string) (err error) { *field(o), err = parseCount(v); return err },
	}
}

// keyOfItem returns the request id for an item of a batch: its own idempotency key, or else that of the batch.
func (x *requestState) keyOfItem(own string) ([]byte, error) {
	if own == "" {
		return x.options.requestID, nil
	}
	if x.options.isResendable {
		return nil, errResendableWithKey
	}
	x.hasKeyedItems = true
	return parseGiven("idempotency_key", own, parseIdempotencyKey)
}

// deliveryOf returns the write's delivery mode. An idempotency key implies exactly-once unless the
// parameter "delivery" says otherwise.
func (o *requestOptions) deliveryOf() (ringdv1.Delivery, error) {
	const once = ringdv1.Delivery_DELIVERY_EXACTLY_ONCE
	switch {
	case o.isResendable:
		return o.delivery, o.checkResendable()
	case o.requestID == nil && o.delivery == once:
		return 0, replica.Invalid("delivery",
			"exactly-once needs an Idempotency-Key, by which the member recognizes a retry")
	case o.requestID != nil && o.delivery == ringdv1.Delivery_DELIVERY_UNSPECIFIED:
		return once, nil
	}
	return o.delivery, nil
}

func (o *requestOptions) writeOptions() (*ringdv1.WriteOptions, error) {
	delivery, err := o.deliveryOf()
	return &ringdv1.WriteOptions{
		W:        o.w,
		Pw:       o.pw,
		Dw:       o.dw,
		Sloppy:   o.sloppy,
		Timeout:  o.timeout,
		Delivery: delivery,
		Resent:   o.isResent,
		Repeated: o.isRepeated(),
	}, err
}
