package http

import (
	"encoding/json"
	"net/http"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

var queryRoutes = []route{
	{
		id:      "query",
		summary: "Find keys by an index",
		method:  http.MethodGet,
		path:    "buckets/{bucket}/query",
		typed:   true,
		params: with(with(listParams, paramIndex, paramReverse, paramLimit, paramValues, paramJSON),
			conditionParams...),
		serve:     queryIndex,
		responses: []responseSpec{{status: http.StatusOK, doc: "A page of the matches.", content: queryPage{}}},
		instead:   suggestedRoute{"buckets/BUCKET/query/count", []string{"count"}},
	},
	{
		id:        "countMatches",
		summary:   "Count the matches of a query",
		method:    http.MethodGet,
		path:      "buckets/{bucket}/query/count",
		typed:     true,
		params:    with([]*param{paramR, paramTimeout, paramIndex}, conditionParams...),
		serve:     countMatches,
		responses: []responseSpec{{status: http.StatusOK, doc: "The count.", content: matchCount{}}},
	},
}

const wherePrefix = "where."

var (
	paramIndex = &param{
		name: "index", schema: text, required: true, doc: "The name of an index of the bucket type.",
		set: func(o *requestOptions, v string) error { o.index = v; return needText(v) },
	}
	paramEqual = &param{
		name: "equal", repeats: true, schema: schema{"type": "array", "items": text},
		doc: "Matches this text, and numbers of the same value. It may be given up to 100 times.",
		set: func(o *requestOptions, v string) error { o.equal = append(o.equal, []byte(v)); return nil },
	}
	// paramWhere stands for the parameters that begin with wherePrefix. The function setParam parses them.
	paramWhere = &param{
		name: "where", schema: schema{"type": "object", "additionalProperties": text},
		doc: "A parameter where.FIELD for each field of a compound index except the last, such as where.tenant=acme. Each matches as equal does.",
		set: func(*requestOptions, string) error { return errUse(wherePrefix + "FIELD=VALUE") },
	}
	// conditionParams say which entries of an index match.
	conditionParams = []*param{
		paramEqual,
		{
			name: "prefix", schema: text, doc: "Matches the texts that begin with this.",
			set: func(o *requestOptions, v string) error { o.prefix = []byte(v); return nil },
		},
		{
			name: "from", schema: text, doc: "The lowest term that matches.",
			set: func(o *requestOptions, v string) error { o.start = []byte(v); return nil },
		},
		{
			name: "to", schema: text, doc: "The highest term that matches.",
			set: func(o *requestOptions, v string) error { o.end = []byte(v); return nil },
		},
		{
			name: "as_text", schema: boolean, doc: "Compares the bounds as texts, even if they read as numbers.",
			set: func(o *requestOptions, v string) (err error) { o.asText, err = parseBool(v); return err },
		},
		{
			name: "key_prefix", schema: text, doc: "Only keys that begin with this.",
			set: func(o *requestOptions, v string) error { o.keyPrefix = []byte(v); return nil },
		},
		{
			name: "after", schema: text, doc: "In place of from: only terms above this one match.",
			set: func(o *requestOptions, v string) error { o.after = []byte(v); return nil },
		},
		{
			name: "before", schema: text, doc: "In place of to: only terms below this one match.",
			set: func(o *requestOptions, v string) error { o.before = []byte(v); return nil },
		},
		paramWhere,
	}
)

type queryPage struct {
	Items  []queryItem `json:"items" doc:"There may be fewer than the limit, or none, although more follow."`
	Cursor string      `json:"cursor,omitempty" doc:"Where the next page begins. Only the last page has none."`
	Notes  []string    `json:"notes,omitempty" doc:"May tell a person why there are no matches."`
}

type queryItem struct {
	rangeItem
	Term any `json:"term" doc:"A text or a number. A key comes once for each term that matches."`
}

func (o *requestOptions) terms() *ringdv1.Terms {
	return &ringdv1.Terms{
		Equal:  o.equal,
		Prefix: o.prefix,
		From:   o.start,
		After:  o.after,
		To:     o.end,
		Before: o.before,
		AsText: o.asText,
	}
}

// setWhere gives a leading field of a compound index its value.
func (o *requestOptions) setWhere(field, value string) {
	if o.where == nil {
		o.where = make(map[string][]byte)
	}
	o.where[field] = []byte(value)
}

func queryIndex(x *requestState) error {
	o := &x.options
	got, err := do[*ringdv1.QueryResponse](x, &ringdv1.FindRequest{
		BucketType: x.names.bucketType,
		Bucket:     []byte(x.names.bucket),
		Index:      o.index,
		Where:      o.where,
		Terms:      o.terms(),
		KeyPrefix:  o.keyPrefix,
		Reverse:    o.reverse,
		Limit:      o.limit,
		Values:     o.values,
		Cursor:     o.cursor,
		R:          o.r,
		Timeout:    o.timeout,
	})
	if err != nil {
		return err
	}
	if err := x.reserveAnswer(proto.Size(got)); err != nil {
		return err
	}
	out := queryPage{Items: make([]queryItem, len(got.Items)), Cursor: cursorText(got.Cursor), Notes: got.Notes}
	for i, item := range got.Items {
		out.Items[i] = queryItem{o.rangeItemOf(item.Key, item.Siblings, item.Context), string(item.Term)}
		if item.IsNumber {
			out.Items[i].Term = json.Number(item.Term)
		}
	}
	return x.sendJSON(http.StatusOK, out)
}

type matchCount struct {
	Matches uint64   `json:"matches" doc:"A key counts once for each term that matches."`
	Notes   []string `json:"notes,omitempty" doc:"May tell a person why there are no matches."`
}

// countMatches counts the matches of a query in several steps, until it is done or the client
// disconnects. The timeout applies to each step.
func countMatches(x *requestState) error {
	o := &x.options
	request := &ringdv1.CountMatchesRequest{
		BucketType: x.names.bucketType,
		Bucket:     []byte(x.names.bucket),
		Index:      o.index,
		Where:      o.where,
		Terms:      o.terms(),
		KeyPrefix:  o.keyPrefix,
		R:          o.r,
		Timeout:    o.timeout,
	}
	for {
		got, err := do[*ringdv1.CountMatchesResponse](x, request)
		if err != nil {
			return err
		}
		if got.Matches != nil {
			return x.sendJSON(http.StatusOK, matchCount{*got.Matches, got.Notes})
		}
		request.Cursor = got.Cursor
	}
}
