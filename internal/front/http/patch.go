package http

import (
	"mime"
	"net/http"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

const (
	mergePatch mediaType = "application/merge-patch+json"
	jsonPatch  mediaType = "application/json-patch+json"
)

var paramContentType = &param{
	name:     "Ringd-Content-Type",
	isHeader: true,
	schema:   text,
	doc:      "The content type of the patched value. Without it, the value keeps its own.",
	set:      func(o *requestOptions, v string) error { o.contentType = &v; return needText(v) },
}

var paramReturn = &param{
	name:   "return",
	schema: text,
	doc:    "With value, the answer has the patched value. It is 204 if that is no longer known after a retry.",
	set: func(o *requestOptions, v string) error {
		if v != "value" {
			return errUse("value")
		}
		o.returns = ringdv1.PutRequest_RETURN_BODY
		return nil
	},
}

// patch returns a request that lacks only its patch and its write options.
func (o *requestOptions) patch(key *ringdv1.Key) *ringdv1.PatchRequest {
	return &ringdv1.PatchRequest{
		Key: key, ContentType: o.contentType, Metadata: o.metadata, ClearMetadata: o.metadata != nil,
		Ttl: o.ttl, ExpiryUnixMs: o.expiry, KeepTtl: o.keepsTTL,
		IfMatch: o.ifMatch, Return: o.returns, RequestId: o.requestID,
	}
}

// putKeepingTTL returns the request for a put with keep_ttl, without its write options.
func (o *requestOptions) putKeepingTTL(key *ringdv1.Key, value []byte, contentType string) *ringdv1.PatchRequest {
	r := o.patch(key)
	r.ContentType = &contentType
	r.Value = value
	if value == nil {
		r.Value = []byte{} // nil would mean that the field is not set
	}
	return r
}

// patchKey applies the patch in the body. Without a body, it changes only the expiry.
func patchKey(x *requestState) error {
	o := &x.options
	if len(x.body) == 0 {
		if o.metadata != nil || o.contentType != nil || o.keepsTTL || o.returns != ringdv1.PutRequest_RETURN_NOTHING {
			return replica.Invalid("body",
				"is empty, so only the expiry can change: for metadata, a content type, keep_ttl or return, send the merge patch {}")
		}
		return expireKey(x)
	}
	r, err := x.patchInBody()
	if err != nil {
		return err
	}
	patched, err := do[*ringdv1.PutResponse](x, r)
	if err != nil {
		return err
	}
	if len(patched.Siblings) == 0 {
		x.setNumber(headerVersion, patched.Version)
		x.acknowledge(patched.Context)
		return nil
	}
	if err := x.reserveAnswer(len(patched.Siblings[0].Value)); err != nil {
		return err
	}
	x.set(headerETag, etagOf(patched.Context))
	x.sendValue(patched.Siblings[0])
	return nil
}

func (x *requestState) patchInBody() (r *ringdv1.PatchRequest, err error) {
	r = x.options.patch(x.key())
	given := x.r.Header.Get("Content-Type")
	switch media, _, _ := mime.ParseMediaType(given); mediaType(media) { // a malformed type gives ""
	case mergePatch:
		r.Patch = x.body
	case jsonPatch:
		r.JsonPatch = x.body
	default:
		x.w.Header().Set("Accept-Patch", string(mergePatch+", "+jsonPatch))
		return nil, withStatus(http.StatusUnsupportedMediaType, replica.Invalid("Content-Type",
			"is %.100q: send a merge patch with the header Content-Type: %s, or a JSON Patch with %s. To change only the expiry, send no body, and ttl or expiry as a query parameter", given, mergePatch, jsonPatch))
	}
	r.Options, err = x.options.writeOptions()
	return r, err
}
