package http

import (
	"net/http"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

var dropRoutes = []route{
	{
		id:        "dropBucket",
		summary:   "Remove all keys of a bucket",
		method:    http.MethodPost,
		path:      "buckets/{bucket}/drop",
		typed:     true,
		writes:    true,
		serve:     dropBucket,
		responses: []responseSpec{{status: http.StatusNoContent, doc: "The keys are gone."}},
	},
	{
		id:        "deletePrefix",
		summary:   "Delete the keys that begin with a prefix",
		method:    http.MethodPost,
		path:      "buckets/{bucket}/delete-prefix",
		typed:     true,
		writes:    true,
		params:    []*param{paramDeletedPrefix, paramCursor},
		serve:     deletePrefix,
		responses: []responseSpec{{status: http.StatusOK, doc: "Some keys are deleted, or all.", content: deletedPrefix{}}},
	},
	{
		id:        "deleteBucketType",
		summary:   "Delete a bucket type",
		method:    http.MethodPost,
		path:      "delete",
		typed:     true,
		writes:    true,
		params:    []*param{paramWithKeys},
		serve:     deleteBucketType,
		responses: []responseSpec{{status: http.StatusOK, doc: "The type is deleted.", content: deletedType{}}},
	},
}

var paramDeletedPrefix = &param{
	name: paramPrefix.name, schema: text, required: true, doc: "What the keys begin with.", set: paramPrefix.set,
}

var paramWithKeys = &param{
	name: "with_keys", schema: boolean, doc: "Deletes the type even if it has keys.",
	set: func(o *requestOptions, v string) (err error) { o.withKeys, err = parseBool(v); return err },
}

// dropBucket removes all keys of a bucket. It is not a DELETE of the bucket's path, because clients
// that normalize paths send that request for the key "..".
func dropBucket(x *requestState) error {
	_, err := do[*ringdv1.DropBucketResponse](x, &ringdv1.DropBucketRequest{
		BucketType: x.names.bucketType,
		Bucket:     []byte(x.names.bucket),
	})
	if err == nil {
		x.sendStatus(http.StatusNoContent)
	}
	return err
}

type deletedPrefix struct {
	Deleted uint64 `json:"deleted" doc:"How many keys this request has deleted."`
	Cursor  string `json:"cursor,omitempty" doc:"Keys may be left until an answer has none: send the request again with it."`
}

func deletePrefix(x *requestState) error {
	got, err := do[*ringdv1.DeletePrefixResponse](x, &ringdv1.DeletePrefixRequest{
		BucketType: x.names.bucketType,
		Bucket:     []byte(x.names.bucket),
		Prefix:     x.options.prefix,
		Cursor:     x.options.cursor,
	})
	if err != nil {
		return err
	}
	return x.sendJSON(http.StatusOK, deletedPrefix{got.Deleted, cursorText(got.Cursor)})
}

type deletedType struct {
	WaitsFor []string `json:"waits_for,omitempty" doc:"The members that still have keys to remove. Once there is none, the name can be used again."`
}

func deleteBucketType(x *requestState) error {
	got, err := do[*ringdv1.DeleteBucketTypeResponse](x, &ringdv1.DeleteBucketTypeRequest{
		BucketType: x.names.bucketType,
		WithKeys:   x.options.withKeys,
	})
	if err != nil {
		return err
	}
	return x.sendJSON(http.StatusOK, deletedType{got.WaitsFor})
}
