package http

import (
	"encoding/base64"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

const keyPath = "buckets/{bucket}/keys/{key}"

var (
	valueHeaders = []*responseHeader{headerETag, headerMetadata, headerModified, headerExpiry, headerVersion}
	unchanged    = responseSpec{
		status:  http.StatusNotModified,
		doc:     "The value is that of If-None-Match.",
		headers: []*responseHeader{headerETag},
	}
)

var keyRoutes = []route{
	{
		id: "getKey", summary: "Read a key", method: http.MethodGet, path: keyPath, typed: true,
		params: with(readParams, paramJSON, paramUnless), serve: getKey,
		responses: []responseSpec{
			{status: http.StatusOK, doc: "The key's value.", content: anyBytes, headers: valueHeaders},
			{
				status:  http.StatusMultipleChoices,
				doc:     "The key has several siblings.",
				content: object{},
				headers: []*responseHeader{headerETag, headerSiblings},
			},
			unchanged,
		},
	},
	{
		id: "putKey", summary: "Write a value", method: http.MethodPut, path: keyPath, typed: true, writes: true,
		params: with(resendableParams,
			paramTTL, paramExpiry, paramKeepTTL, paramContext, paramIfMatch, paramIfAbsent, paramMetadata),
		body: bodySpec{anyBytes, valueLimit}, serve: putKey,
		responses: []responseSpec{
			{
				status:  http.StatusNoContent,
				doc:     "The value is stored.",
				headers: []*responseHeader{headerETag, headerSiblings, headerVersion},
			},
			accepted,
		},
	},
	{
		id: "deleteKey", summary: "Delete a key", method: http.MethodDelete, path: keyPath, typed: true, writes: true,
		params: with(resendableParams, paramContext, paramIfMatch), serve: deleteKey,
		responses: []responseSpec{
			{
				status:  http.StatusNoContent,
				doc:     "The key is deleted, or had no value.",
				headers: []*responseHeader{headerETag},
			},
			accepted,
		},
	},
	{
		id: "headKey", summary: "Read a key without its value", method: http.MethodHead, path: keyPath, typed: true,
		params: with(readParams, paramJSON, paramUnless), serve: getKey,
		responses: []responseSpec{
			{status: http.StatusOK, doc: "The key has one value.", headers: valueHeaders},
			{
				status:  http.StatusMultipleChoices,
				doc:     "The key has several siblings.",
				headers: []*responseHeader{headerETag, headerSiblings},
			},
			unchanged,
		},
	},
	{
		id:      "expireKey",
		summary: "Apply a merge patch or a JSON Patch to a strict key, or without a body change only when it expires",
		method:  http.MethodPatch,
		path:    keyPath,
		typed:   true,
		writes:  true,
		params: with(writeParams,
			paramTTL, paramExpiry, paramKeepTTL, paramReturn, paramIfMatch, paramMetadata, paramContentType,
			paramFirstAttempt),
		body:  bodySpec{mergePatch, valueLimit},
		serve: patchKey,
		responses: []responseSpec{
			{status: http.StatusOK, doc: "The new value, for return=value.", content: anyBytes, headers: valueHeaders},
			{
				status:  http.StatusNoContent,
				doc:     "The value or its expiry is changed.",
				headers: []*responseHeader{headerETag, headerExpiry, headerVersion},
			},
			accepted,
		},
	},
}

// responseHeader describes an HTTP response header.
type responseHeader struct {
	name, doc string // the name is in canonical form
}

var (
	headerETag     = &responseHeader{"Etag", "The key's context, in quotes."}
	headerMetadata = &responseHeader{"Ringd-Metadata", "The value's metadata, encoded like a query."}
	headerModified = &responseHeader{"Last-Modified", "When the value was written."}
	headerExpiry   = &responseHeader{"Ringd-Expiry", "When the value expires, in RFC 3339."}
	headerVersion  = &responseHeader{"Ringd-Version", "The version of a strict key."}
	headerSiblings = &responseHeader{"Ringd-Siblings", "How many siblings the key has. After a write, equal ones count too."}
)

func (x *requestState) set(h *responseHeader, value string) { x.w.Header()[h.name] = []string{value} }

// setNumber sets the header h to n. It omits the header if n is 0, which means none or unknown.
func (x *requestState) setNumber(h *responseHeader, n uint64) {
	if n != 0 {
		x.set(h, decimal(n))
	}
}

func (x *requestState) setExpiry(unixMs int64) {
	if unixMs != 0 {
		x.set(headerExpiry, timeText(unixMs))
	}
}

func etagOf(context []byte) string { return `"` + contextText(context) + `"` }

func contextText(context []byte) string { return base64.StdEncoding.EncodeToString(context) }

// decimal formats n in base 10, or returns "" if n is 0.
func decimal(n uint64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatUint(n, 10)
}

// timeText formats a time in Unix milliseconds as RFC 3339, or returns "" if it is 0.
func timeText(unixMs int64) string {
	if unixMs == 0 {
		return ""
	}
	return time.UnixMilli(unixMs).UTC().Format("2006-01-02T15:04:05.000Z07:00")
}

// object is a key with all its siblings.
type object struct {
	Context  string    `json:"context" doc:"A write with this context replaces all these siblings."`
	Siblings []sibling `json:"siblings"`
}

// keyNamed returns a key in the bucket of the request.
func (x *requestState) keyNamed(key []byte) *ringdv1.Key {
	return &ringdv1.Key{BucketType: x.names.bucketType, Bucket: []byte(x.names.bucket), Key: key}
}

func (x *requestState) key() *ringdv1.Key { return x.keyNamed([]byte(x.names.key)) }

func (o *requestOptions) get(key *ringdv1.Key) *ringdv1.GetRequest {
	return &ringdv1.GetRequest{Key: key, R: o.r, Pr: o.pr, Sloppy: o.sloppy, Timeout: o.timeout}
}

var errNoValue = replica.Errorf(replica.KindNotFound, "the key has no value")

// getWhole reads a key, and joins its parts if it is too large for one gRPC message. HTTP responses
// have no such limit.
func (x *requestState) getWhole(get *ringdv1.GetRequest) (*ringdv1.GetResponse, error) {
	whole, err := do[*ringdv1.GetResponse](x, get)
	if err == nil || !request.Detail(err).TooLarge {
		return whole, err
	}
	joined := new(ringdv1.GetResponse)
	err = x.session.GetInParts(x.context(), get, func(part *ringdv1.GetResponse) error {
		if joined.Siblings == nil {
			joined.Found, joined.Context = part.Found, part.Context
		}
		joined.Siblings = append(joined.Siblings, part.Siblings...)
		return nil
	})
	return joined, err
}

func getKey(x *requestState) error {
	get := x.options.get(x.key())
	get.Head = x.r.Method == http.MethodHead
	got, err := x.getWhole(get)
	if err != nil {
		return err
	}
	if err := x.reserveAnswer(proto.Size(got)); err != nil {
		return err
	}
	etag := etagOf(got.Context)
	x.set(headerETag, etag)
	switch {
	case !got.Found:
		return errNoValue
	case len(got.Siblings) > 1:
		x.setNumber(headerSiblings, uint64(len(got.Siblings)))
		if get.Head { // without the values, the length of the body is unknown
			x.begin(http.StatusMultipleChoices, anyJSON)
			return nil
		}
		return x.sendJSON(http.StatusMultipleChoices, object{
			contextText(got.Context), x.options.siblingsOf(got.Siblings),
		})
	case x.options.unless == "*" || strings.Contains(x.options.unless, etag):
		x.sendStatus(http.StatusNotModified)
	default:
		x.sendValue(got.Siblings[0])
	}
	return nil
}

// sendValue answers with the only value of a key.
func (x *requestState) sendValue(s *ringdv1.Sibling) {
	x.set(headerModified, time.UnixMilli(s.ModifiedUnixMs).UTC().Format(http.TimeFormat))
	x.setExpiry(s.ExpiryUnixMs)
	x.setNumber(headerVersion, s.Version)
	if len(s.Metadata) > 0 {
		pairs := make(url.Values, len(s.Metadata))
		for name, value := range s.Metadata {
			pairs.Set(name, value)
		}
		x.set(headerMetadata, pairs.Encode())
	}
	contentType := mediaType(s.ContentType)
	if strings.TrimSpace(s.ContentType) == "" {
		contentType = anyBytes
	} else if strings.ContainsFunc(s.ContentType, func(r rune) bool { return (r < ' ' && r != '\t') || r == 0x7f }) {
		contentType = anyBytes
		x.addOmittedHeader("Content-Type")
	}
	if strings.Contains(strings.ToLower(s.ContentType), "multipart/") {
		// Make browsers download a multipart value instead of rendering it, since its parts carry their own
		// headers.
		x.w.Header().Set("Content-Disposition", "attachment")
	}
	if x.r.Method == http.MethodHead { // HEAD reports the uncompressed size of the value
		if s.ValueSize > smallBytes {
			x.setVary()
		}
		x.w.Header().Set("Content-Length", strconv.FormatUint(s.ValueSize, 10))
		x.begin(http.StatusOK, contentType)
		return
	}
	x.send(http.StatusOK, contentType, s.Value)
}

// replaces returns the causal context of a write, from the header If-Match or Ringd-Context. It
// returns nil if there is neither.
func (o *requestOptions) replaces() ([]byte, error) {
	switch {
	case o.ifMatch == nil:
		return o.context, nil
	case o.context != nil && string(o.context) != string(o.ifMatch):
		return nil, replica.Invalid(paramContext.name,
			"differs from If-Match, which also sets the write's context: send only If-Match")
	}
	return o.ifMatch, nil
}

// isEmptyContext reports whether a request has named the context of a read that found no value.
//
// For a strict key, a context is a condition. The member sees to that, but can't tell an empty context
// from none. So this front end sets if_match for it.
func isEmptyContext(context []byte) bool { return context != nil && len(context) == 0 }

// isStrict reports whether the request's bucket type is strict.
func (x *requestState) isStrict() (bool, error) {
	if x.names.bucketType == "" { // the default type is never strict
		return false, nil
	}
	t, err := x.describeType()
	return orZero(t.Strict), err
}

// put returns the request that stores a value. Without a context or a condition, it overwrites, as
// HTTP promises of PUT.
func (o *requestOptions) put(key *ringdv1.Key, value []byte, contentType string) (proto.Message, error) {
	write, err := o.writeOptions()
	if err != nil {
		return nil, err
	}
	context, err := o.replaces()
	if err != nil {
		return nil, err
	}
	if o.keepsTTL && !o.ifAbsent { // a new key has no expiry to keep
		r := o.putKeepingTTL(key, value, contentType)
		r.Options = write
		r.IfMatch = context // only strict keys take keep_ttl, and their context is a condition
		return r, nil
	}
	if context == nil && !o.ifAbsent {
		return &ringdv1.OverwriteRequest{
			Key: key, Value: value, ContentType: contentType, Metadata: o.metadata,
			Options: write, RequestId: o.requestID, Ttl: o.ttl, ExpiryUnixMs: o.expiry,
		}, nil
	}
	return &ringdv1.PutRequest{
		Key: key, Value: value, ContentType: contentType, Metadata: o.metadata,
		Options: write, RequestId: o.requestID, Ttl: o.ttl, ExpiryUnixMs: o.expiry,
		Context: context, IfMatch: o.ifMatch != nil, IfAbsent: o.ifAbsent,
	}, nil
}

func putKey(x *requestState) error {
	contentType := x.r.Header.Get("Content-Type")
	if err := checkText("Content-Type", contentType); err != nil {
		return err
	}
	if o := &x.options; isEmptyContext(o.context) && o.ifMatch == nil && !o.ifAbsent {
		if isStrict, err := x.isStrict(); err != nil {
			return err
		} else if isStrict {
			o.ifMatch = o.context
		}
	}
	write, err := x.options.put(x.key(), x.body, contentType)
	if err != nil {
		return err
	}
	put, err := do[*ringdv1.PutResponse](x, write)
	if err != nil {
		return err
	}
	x.setNumber(headerSiblings, uint64(put.SiblingCount))
	x.setNumber(headerVersion, put.Version)
	x.acknowledge(put.Context)
	return nil
}

// acknowledge sends the response to a successful write, with the key's new causal context as the
// ETag.
func (x *requestState) acknowledge(context []byte) {
	status := x.options.writtenStatus()
	if status == http.StatusNoContent {
		x.set(headerETag, etagOf(context))
	}
	x.sendStatus(status)
}

// writtenStatus returns the status for a write that has succeeded and has no result.
func (o *requestOptions) writtenStatus() int {
	if o.delivery == ringdv1.Delivery_DELIVERY_AT_MOST_ONCE {
		return http.StatusAccepted
	}
	return http.StatusNoContent
}

// delete returns the request that deletes a key.
func (o *requestOptions) delete(key *ringdv1.Key) (*ringdv1.DeleteRequest, error) {
	write, err := o.writeOptions()
	if err != nil {
		return nil, err
	}
	context, err := o.replaces()
	if err != nil {
		return nil, err
	}
	if context == nil && o.isResendable {
		// A late first attempt would read the key, and delete what was written after the second one.
		return nil, errNotResendable("a deletion without a context")
	}
	// An empty causal context should delete nothing, but the member would treat it as absent and delete
	// all values. So make such a delete conditional.
	ifMatch := o.ifMatch != nil || isEmptyContext(context)
	return &ringdv1.DeleteRequest{
		Key:       key,
		Context:   context,
		IfMatch:   ifMatch,
		Options:   write,
		RequestId: o.requestID,
	}, nil
}

func deleteKey(x *requestState) error {
	deletion, err := x.options.delete(x.key())
	if err != nil {
		return err
	}
	deleted, err := do[*ringdv1.DeleteResponse](x, deletion)
	if err != nil {
		return err
	}
	x.acknowledge(deleted.Context)
	return nil
}

func expireKey(x *requestState) error {
	o := &x.options
	if o.requestID != nil {
		return replica.Invalid(paramIdempotencyKey.name,
			"is not supported when only the expiry changes: leave it out, and simply retry if you get no response")
	}
	write, err := o.writeOptions()
	if err != nil {
		return err
	}
	expired, err := do[*ringdv1.ExpireResponse](x, &ringdv1.ExpireRequest{
		Key:          x.key(),
		Ttl:          o.ttl,
		ExpiryUnixMs: o.expiry,
		IfMatch:      o.ifMatch,
		Options:      write,
	})
	if err != nil {
		return err
	}
	if !expired.Found {
		return errNoValue
	}
	x.setExpiry(expired.ExpiryUnixMs)
	x.setNumber(headerVersion, expired.Version)
	x.acknowledge(expired.Context)
	return nil
}
