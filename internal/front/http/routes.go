package http

import (
	"net/http"
	"slices"

	"github.com/ringd/ringd/internal/request"
)

// route is one operation of the API.
type route struct {
	// id and summary name the operation in the OpenAPI description. The audit log has the id of a request whose login failed.
	id, summary string
	method      string
	// path follows prefix. A last segment {key} or {topic} stands for the whole rest of the path.
	path string
	// typed says that "types/{type}/" may precede path.
	typed  bool
	params []*param
	body   body
	// answers are the route's answers, except for errors.
	answers []answer
	// writes says that the route may have an effect. Its answer is never refused, and its outcome may be unknown.
	writes bool
	serve  func(*exchange) error
}

// body describes the body of a request. With the zero value, a route takes none.
type body struct {
	content any // see answer
	// limit returns how many bytes the body may have, and the name of that limit.
	limit func(request.Limits) (int, string)
}

// answer describes one answer of a route.
type answer struct {
	status int
	doc    string
	// content is a mediaType, or a value of the type that is sent as JSON. It is nil if there is no body.
	content any
	headers []*header
}

// mediaType describes a body that is not one JSON document of a fixed form.
type mediaType string

const (
	anyBytes  mediaType = "application/octet-stream"
	anyJSON   mediaType = "application/json"
	jsonLines mediaType = "application/x-ndjson"
	events    mediaType = "text/event-stream"
	plainText mediaType = "text/plain"
)

func valueLimit(s request.Limits) (int, string) { return s.ValueBytesMax, "value_bytes_max" }

// jsonLimit allows for base64 and for the names of fields. The limit of the decoded batch is checked later.
func jsonLimit(s request.Limits) (int, string) {
	return s.BatchBytesMax/3*4 + s.BatchMax*256, "batch_bytes_max, as JSON"
}

const (
	keyPath      = "buckets/{bucket}/keys/{key}"
	dataTypePath = "buckets/{bucket}/datatypes/{key}"
	lockPath     = "buckets/{bucket}/locks/{key}"
)

var (
	readParams  = []*param{paramR, paramPR, paramSloppy, paramTimeout}
	countParams = []*param{paramW, paramPW, paramDW, paramSloppy, paramTimeout}
	writeParams = with(countParams, paramDelivery, paramIdempotencyKey)
	listParams  = []*param{paramR, paramTimeout, paramCursor}
	callParams  = []*param{paramDelivery, paramIdempotencyKey, paramTimeout}

	valueHeaders = []*header{headerETag, headerMetadata, headerModified, headerExpiry, headerVersion}
	unchanged    = answer{status: http.StatusNotModified, doc: "The value is that of If-None-Match.", headers: []*header{headerETag}}
	accepted     = answer{status: http.StatusAccepted, doc: "The write is at most once, and may or may not be carried out."}
	listing      = []answer{{status: http.StatusOK, doc: `JSON lines. The last line of a whole listing is {"end":true}.`, content: jsonLines}}
	lease        = []answer{{status: http.StatusOK, doc: "The caller holds the lock.", content: lockLease{}}}
	result       = []answer{{status: http.StatusOK, doc: "The result of the method.", content: anyJSON}}
	feed         = []answer{{status: http.StatusOK, doc: "The events change, position and error.", content: events}}
)

func with(params []*param, more ...*param) []*param { return slices.Concat(params, more) }

// routes is the API. The most frequent routes come first, because a request is compared with each in turn.
var routes = []route{
	{
		id: "getKey", summary: "Read a key", method: http.MethodGet, path: keyPath, typed: true,
		params: with(readParams, paramUnless), serve: getKey,
		answers: []answer{
			{status: http.StatusOK, doc: "The key's value.", content: anyBytes, headers: valueHeaders},
			{status: http.StatusMultipleChoices, doc: "The key has several siblings.", content: object{}, headers: []*header{headerETag, headerSiblings}},
			unchanged,
		},
	},
	{
		id: "putKey", summary: "Write a value", method: http.MethodPut, path: keyPath, typed: true, writes: true,
		params: with(writeParams, paramTTL, paramExpiry, paramContext, paramIfMatch, paramIfAbsent, paramMetadata),
		body:   body{anyBytes, valueLimit}, serve: putKey,
		answers: []answer{{status: http.StatusNoContent, doc: "The value is stored.", headers: []*header{headerETag, headerSiblings, headerVersion}}, accepted},
	},
	{
		id: "deleteKey", summary: "Delete a key", method: http.MethodDelete, path: keyPath, typed: true, writes: true,
		params: with(writeParams, paramContext, paramIfMatch), serve: deleteKey,
		answers: []answer{{status: http.StatusNoContent, doc: "The key is deleted, or had no value.", headers: []*header{headerETag}}, accepted},
	},
	{
		id: "headKey", summary: "Read a key without its value", method: http.MethodHead, path: keyPath, typed: true,
		params: with(readParams, paramUnless), serve: getKey,
		answers: []answer{
			{status: http.StatusOK, doc: "The key has one value.", headers: valueHeaders},
			{status: http.StatusMultipleChoices, doc: "The key has several siblings.", headers: []*header{headerETag, headerSiblings}},
			unchanged,
		},
	},
	{
		id: "expireKey", summary: "Change when a value expires", method: http.MethodPatch, path: keyPath, typed: true, writes: true,
		params: []*param{paramW, paramPW, paramDW, paramTimeout, paramTTL, paramExpiry, paramIfMatch}, serve: expireKey,
		answers: []answer{{status: http.StatusNoContent, doc: "The expiry is changed.", headers: []*header{headerETag, headerExpiry, headerVersion}}},
	},
	{
		id: "batchGet", summary: "Read many keys", method: http.MethodPost, path: "buckets/{bucket}/batch/get", typed: true,
		params: readParams, body: body{getBatch{}, jsonLimit}, serve: batchGet,
		answers: []answer{{status: http.StatusOK, doc: "The outcome of each item.", content: getResults{}}},
	},
	{
		id: "batchPut", summary: "Write many keys", method: http.MethodPost, path: "buckets/{bucket}/batch/put", typed: true, writes: true,
		params: with(countParams, paramDelivery), body: body{putBatch{}, jsonLimit}, serve: batchPut,
		answers: []answer{{status: http.StatusOK, doc: "The outcome of each item.", content: putResults{}}},
	},
	{
		id: "listKeys", summary: "List the keys of a bucket", method: http.MethodGet, path: "buckets/{bucket}/keys", typed: true,
		params: listParams, serve: listKeys, answers: listing,
	},
	{
		id: "listRange", summary: "List keys in order", method: http.MethodGet, path: "buckets/{bucket}/range", typed: true,
		params: with(listParams, paramPrefix, paramStart, paramEnd, paramReverse, paramLimit, paramValues), serve: listRange,
		answers: []answer{{status: http.StatusOK, doc: "A page of the range.", content: rangePage{}}},
	},
	{
		id: "countKeys", summary: "Count keys and their bytes", method: http.MethodGet, path: "buckets/{bucket}/count", typed: true,
		params: []*param{paramR, paramTimeout, paramPrefix, paramEstimate}, serve: countKeys,
		answers: []answer{{status: http.StatusOK, doc: "The count.", content: keyCount{}}},
	},
	{
		id: "query", summary: "Find keys by an index", method: http.MethodGet, path: "buckets/{bucket}/query", typed: true,
		params: with(with(listParams, paramIndex, paramReverse, paramLimit, paramValues), conditionParams...), serve: queryIndex,
		answers: []answer{{status: http.StatusOK, doc: "A page of the matches.", content: queryPage{}}},
	},
	{
		id: "getIndexProgress", summary: "Tell how far an index is built", method: http.MethodGet, path: "index-progress", typed: true,
		params: []*param{paramIndex}, serve: getIndexProgress,
		answers: []answer{{status: http.StatusOK, doc: "The progress.", content: indexProgress{}}},
	},
	{
		id: "dropBucket", summary: "Remove all keys of a bucket", method: http.MethodPost, path: "buckets/{bucket}/drop", typed: true, writes: true,
		serve: dropBucket, answers: []answer{{status: http.StatusNoContent, doc: "The keys are gone."}},
	},
	{
		id: "deleteBucketType", summary: "Delete a bucket type", method: http.MethodPost, path: "delete", typed: true, writes: true,
		params: []*param{paramWithKeys}, serve: deleteBucketType,
		answers: []answer{{status: http.StatusOK, doc: "The type is deleted.", content: deletedType{}}},
	},
	{
		id: "listBuckets", summary: "List the buckets that have keys", method: http.MethodGet, path: "buckets", typed: true,
		params: listParams, serve: listBuckets, answers: listing,
	},
	{
		id: "fetchData", summary: "Read an object of a data type", method: http.MethodGet, path: dataTypePath, typed: true,
		params: with(readParams, paramField, paramElement, paramCount, paramLimit, paramCursor), serve: fetchData,
		answers: []answer{{status: http.StatusOK, doc: "A page of the object.", content: page{}}},
	},
	{
		id: "updateData", summary: "Change an object of a data type", method: http.MethodPost, path: dataTypePath, typed: true, writes: true,
		params: writeParams, body: body{update{}, jsonLimit}, serve: updateData,
		answers: []answer{{status: http.StatusNoContent, doc: "The changes are stored."}, accepted},
	},
	{
		id: "increment", summary: "Add to a counter, and read it", method: http.MethodPost, path: "buckets/{bucket}/counters/{key}", typed: true, writes: true,
		params: with(writeParams, paramBy, paramField), serve: increment,
		answers: []answer{{status: http.StatusOK, doc: "The count after the increment.", content: counter{}}},
	},
	{
		id: "acquireLock", summary: "Take a lock that is free", method: http.MethodPost, path: lockPath, typed: true, writes: true,
		params: []*param{paramLeaseID, paramTTL, paramTimeout}, body: body{anyBytes, valueLimit}, serve: acquireLock, answers: lease,
	},
	{
		id: "renewLock", summary: "Extend the lease of a lock", method: http.MethodPut, path: lockPath, typed: true, writes: true,
		params: []*param{paramLeaseID, paramToken, paramTTL, paramTimeout}, serve: renewLock, answers: lease,
	},
	{
		id: "releaseLock", summary: "Free a lock", method: http.MethodDelete, path: lockPath, typed: true, writes: true,
		params: []*param{paramLeaseID, paramToken, paramTimeout}, serve: releaseLock,
		answers: []answer{{status: http.StatusOK, doc: "The lease no longer holds the lock.", content: lockRelease{}}},
	},
	{
		id: "getLock", summary: "Tell who holds a lock", method: http.MethodGet, path: lockPath, typed: true,
		params: []*param{paramTimeout}, serve: getLock,
		answers: []answer{{status: http.StatusOK, doc: "The holder, if there is one.", content: lockHolder{}}},
	},
	{
		id: "callEntity", summary: "Call a method of an entity", method: http.MethodPost, path: "services/{service}/{method}/keys/{key}", writes: true,
		params: callParams, body: body{anyJSON, valueLimit}, serve: callEntity, answers: result,
	},
	{
		id: "callPartition", summary: "Call a method of a partition", method: http.MethodPost, path: "services/{service}/{method}/partitions/{partition}", writes: true,
		params: callParams, body: body{anyJSON, valueLimit}, serve: callPartition, answers: result,
	},
	{
		id: "followBucket", summary: "Follow the changes of a bucket", method: http.MethodGet, path: "buckets/{bucket}/changes", typed: true,
		params: []*param{paramCollection, paramFrom, paramLastEventID}, serve: follow, answers: feed,
	},
	{
		id: "resumeBucket", summary: "Follow the changes of a bucket from the position in the body", method: http.MethodPost, path: "buckets/{bucket}/changes", typed: true,
		params: []*param{paramCollection}, body: body{plainText, positionLimit}, serve: resume, answers: feed,
	},
	{
		id: "followAllBuckets", summary: "Follow the changes of all buckets", method: http.MethodGet, path: "changes", typed: true,
		params: []*param{paramFrom, paramLastEventID}, serve: follow, answers: feed,
	},
	{
		id: "resumeAllBuckets", summary: "Follow the changes of all buckets from the position in the body", method: http.MethodPost, path: "changes", typed: true,
		body: body{plainText, positionLimit}, serve: resume, answers: feed,
	},
	{
		id: "publish", summary: "Send a message to the subscribers of a topic", method: http.MethodPost, path: "topics/{topic}", writes: true,
		body: body{anyBytes, messageLimit}, serve: publish,
		answers: []answer{{status: http.StatusOK, doc: "The member has taken the message.", content: published{}}},
	},
	{
		id: "subscribe", summary: "Receive the messages of a topic, or of a pattern with *", method: http.MethodGet, path: "topics/{topic}",
		params: []*param{paramQueue, paramResubscribes}, serve: subscribe,
		answers: []answer{{status: http.StatusOK, doc: "The events subscribed, message, gap and error.", content: events}},
	},
	{
		id: "getStatus", summary: "Show the cluster as this member sees it", method: http.MethodGet, path: "status", serve: getStatus,
		answers: []answer{{status: http.StatusOK, doc: "The message ringd.v1.StatusResponse.", content: anyJSON}},
	},
	{
		id: "getDescription", summary: "Describe the API", method: http.MethodGet, path: "openapi.json", serve: getDescription,
		answers: []answer{{status: http.StatusOK, doc: "This document.", content: anyJSON}},
	},
}
