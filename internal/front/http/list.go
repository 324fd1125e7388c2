package http

import (
	"net/http"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
)

var (
	listing = []responseSpec{{
		status:  http.StatusOK,
		doc:     `JSON lines. The last line of a whole listing is {"end":true}.`,
		content: jsonLines,
		headers: []*responseHeader{headerNotes},
	}}
	// Notes, which explain an empty listing, are sent in a header. Existing programs would mistake an
	// extra line in the listing for a key.
	headerNotes = &responseHeader{"Ringd-Notes", "May tell a person why there are no keys."}
)

var listRoutes = []route{
	{
		id:        "listKeys",
		summary:   "List the keys of a bucket",
		method:    http.MethodGet,
		path:      "buckets/{bucket}/keys",
		typed:     true,
		params:    listParams,
		serve:     listKeys,
		responses: listing,
		instead: suggestedRoute{
			"buckets/BUCKET/range", []string{"prefix", "start", "after", "end", "reverse", "limit", "values"},
		},
	},
	{
		id:        "listBuckets",
		summary:   "List the buckets that have keys",
		method:    http.MethodGet,
		path:      "buckets",
		typed:     true,
		params:    listParams,
		serve:     listBuckets,
		responses: listing,
	},
}

// cursorEvery is the minimum number of names between two cursor lines in a listing. A cursor after
// every page would be wasteful, because most pages of a small bucket have one name or none.
const cursorEvery = 1000

// listLine is one line of a listing. Exactly one field is set.
type listLine struct {
	Key       *string `json:"key,omitempty"`
	KeyB64    []byte  `json:"key_b64,omitempty"`
	Bucket    *string `json:"bucket,omitempty"`
	BucketB64 []byte  `json:"bucket_b64,omitempty"`
	Cursor    string  `json:"cursor,omitempty"`
	End       bool    `json:"end,omitempty"`
}

func listKeys(x *requestState) error {
	o := &x.options
	l := listStreamer{
		x:      x,
		lineOf: func(name []byte) (line listLine) { line.Key, line.KeyB64 = textOrBytes(name); return line },
	}
	request := &ringdv1.ListKeysRequest{
		BucketType: x.names.bucketType,
		Bucket:     []byte(x.names.bucket),
		R:          o.r,
		Cursor:     o.cursor,
		Timeout:    o.timeout,
	}
	return l.end(x.session.Keys(x.streamContext(), request, func(page *ringdv1.ListKeysResponse) error {
		if len(page.Notes) > 0 { // notes come only with an empty listing, so headers can still be set
			x.set(headerNotes, strings.Map(asASCII, strings.Join(page.Notes, "; ")))
		}
		return l.send(page.Keys, page.Cursor)
	}))
}

func asASCII(r rune) rune {
	if r < ' ' || r > '~' {
		return '?'
	}
	return r
}

func listBuckets(x *requestState) error {
	o := &x.options
	l := listStreamer{
		x:      x,
		lineOf: func(name []byte) (line listLine) { line.Bucket, line.BucketB64 = textOrBytes(name); return line },
	}
	request := &ringdv1.ListBucketsRequest{BucketType: x.names.bucketType, R: o.r, Cursor: o.cursor, Timeout: o.timeout}
	return l.end(x.session.Buckets(x.streamContext(), request, func(page *ringdv1.ListBucketsResponse) error {
		return l.send(page.Buckets, page.Cursor)
	}))
}

// listStreamer sends the pages of one listing.
type listStreamer struct {
	x      *requestState
	lineOf func(name []byte) listLine
	// cursor is the cursor of the last page. sinceCursor counts the names since a cursor was sent.
	cursor      []byte
	sinceCursor int
	// silentSince is when the first empty page since the last line came, or zero.
	silentSince time.Time
}

// silenceMax is how long a listing without names sends nothing, so that the status can still report
// an error. It then sends its cursor, because clients and proxies give up on a silent answer.
const silenceMax = 5 * time.Second

func (l *listStreamer) send(names [][]byte, cursor []byte) error {
	if l.silentSince.IsZero() {
		l.silentSince = clock.Now()
	}
	if len(names) == 0 && time.Since(l.silentSince) < silenceMax {
		l.cursor = cursor
		return nil
	}
	l.silentSince = time.Time{}
	var lines []byte
	for _, name := range names {
		lines = appendJSON(lines, l.lineOf(name))
	}
	l.sinceCursor += len(names)
	if (l.sinceCursor >= cursorEvery || len(names) == 0) && len(cursor) > 0 {
		lines = appendJSON(lines, listLine{Cursor: cursorText(cursor)})
		l.sinceCursor = 0
	}
	defer l.x.answerShare.Release()
	if err := l.x.reserveAnswer(len(lines)); err != nil {
		return err
	}
	l.cursor = cursor
	return l.x.stream(jsonLines, lines)
}

// end sends the last line of a listing that has ended with err. It returns err if the answer has not begun.
func (l *listStreamer) end(err error) error {
	var last []byte
	switch {
	case err == nil:
		last = appendJSON(last, listLine{End: true})
	case !l.x.streaming:
		return err
	default:
		if len(l.cursor) > 0 {
			last = appendJSON(last, listLine{Cursor: cursorText(l.cursor)})
		}
		last = appendJSON(last, failure{l.x.problemOf(err)})
	}
	_ = l.x.stream(jsonLines, last) // the client may be gone
	return nil
}
