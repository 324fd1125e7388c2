package http

import (
	"net/http"
	"net/url"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

var insertRoutes = []route{{
	id:      "insertKey",
	summary: "Store a value under a key that the member draws",
	method:  http.MethodPost,
	path:    "buckets/{bucket}/keys",
	typed:   true,
	writes:  true,
	params:  with(writeParams, paramNewPrefix, paramTTL, paramExpiry, paramMetadata, paramFirstAttempt),
	body:    bodySpec{anyBytes, valueLimit},
	serve:   insertKey,
	responses: []responseSpec{
		{
			status:  http.StatusCreated,
			doc:     "The value is stored.",
			content: inserted{},
			headers: []*responseHeader{headerLocation, headerETag, headerVersion},
		},
		{status: accepted.status, doc: accepted.doc, content: inserted{}, headers: []*responseHeader{headerLocation}},
	},
}}

var (
	paramNewPrefix = &param{
		name:   "prefix",
		schema: text,
		doc:    "What the key begins with, such as the name of a collection.",
		set:    paramPrefix.set,
	}
	headerLocation = &responseHeader{"Location", "The path of the new key."}
)

type inserted struct {
	Key     *string `json:"key,omitempty" doc:"The whole key, if it is text."`
	KeyB64  []byte  `json:"key_b64,omitempty" doc:"The whole key, if its prefix is not text."`
	Context string  `json:"context,omitempty"`
	Version string  `json:"version,omitempty" doc:"The version of a strict key, in decimal."`
}

func insertKey(x *requestState) error {
	o, contentType := &x.options, x.r.Header.Get("Content-Type")
	if err := checkText("Content-Type", contentType); err != nil {
		return err
	}
	if err := x.setInsertID(); err != nil {
		return err
	}
	write, err := o.writeOptions()
	if err != nil {
		return err
	}
	stored, err := do[*ringdv1.InsertResponse](x, &ringdv1.InsertRequest{
		BucketType:   x.names.bucketType,
		Bucket:       []byte(x.names.bucket),
		Prefix:       o.prefix,
		Value:        x.body,
		ContentType:  contentType,
		Metadata:     o.metadata,
		Options:      write,
		RequestId:    o.requestID,
		Ttl:          o.ttl,
		ExpiryUnixMs: o.expiry,
	})
	if err != nil {
		return err
	}
	out := inserted{Context: contextText(stored.Context), Version: decimal(stored.Version)}
	out.Key, out.KeyB64 = textOrBytes(stored.Key)
	x.set(headerLocation, x.pathOf(stored.Key))
	if o.writtenStatus() == http.StatusAccepted {
		return x.sendJSON(http.StatusAccepted, out)
	}
	x.set(headerETag, etagOf(stored.Context))
	x.setNumber(headerVersion, stored.Version)
	return x.sendJSON(http.StatusCreated, out)
}

// pathOf returns the path of a key in the bucket of the request.
func (x *requestState) pathOf(key []byte) string {
	path := prefix
	if x.names.bucketType != "" {
		path += "types/" + url.PathEscape(x.names.bucketType) + "/"
	}
	return path + "buckets/" + url.PathEscape(x.names.bucket) + "/keys/" + url.PathEscape(string(key))
}
