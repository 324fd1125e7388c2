package http

import (
	"net/http"
	"slices"

	"github.com/ringd/ringd/internal/request"
)

// route is one operation of the API.
type route struct {
	// id and summary name the operation in the OpenAPI description. The id also names the operation
	// in the audit log if a login fails.
	id, summary string
	method      string
	// path is the route's pattern, relative to "/v1/". A last segment {key}, {topic} or {index}
	// stands for the whole rest of the path.
	path string
	// typed is true if "types/{type}/" may precede path.
	typed  bool
	params []*param
	body   bodySpec
	// responses are the route's answers, except for errors.
	responses []responseSpec
	// writes is true if the route may change data. Its response is then never dropped for lack of
	// memory, and a failure may leave its outcome unknown.
	writes bool
	serve  func(*requestState) error
	// instead names a related route. If a request has a parameter of that route, the error suggests
	// using it.
	instead suggestedRoute
}

// suggestedRoute names the route to suggest when a request has one of params.
type suggestedRoute struct {
	path   string
	params []string
}

// bodySpec describes the body of a request. The zero value means that the route accepts no body.
type bodySpec struct {
	content any // see responseSpec.content
	// limit returns how many bytes the body may have, and the name of that limit.
	limit func(request.Limits) (int, string)
}

// responseSpec describes one answer of a route.
type responseSpec struct {
	status int
	doc    string
	// content is a mediaType, or a value of the type that is sent as JSON. It is nil if there is no body.
	content any
	headers []*responseHeader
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

// jsonLimit returns the size limit for the JSON body of a batch. It allows for base64 encoding and
// field names. The size of the decoded batch is checked later.
func jsonLimit(s request.Limits) (int, string) {
	return s.BatchBytesMax/3*4 + s.BatchMax*256, "batch_bytes_max, as JSON"
}

var (
	readParams  = []*param{paramR, paramPR, paramSloppy, paramTimeout}
	countParams = []*param{paramW, paramPW, paramDW, paramSloppy, paramTimeout}
	writeParams = with(countParams, paramDelivery, paramIdempotencyKey)
	listParams  = []*param{paramR, paramTimeout, paramCursor}

	accepted = responseSpec{
		status: http.StatusAccepted,
		doc:    "The write is at most once, and may or may not be applied.",
	}
)

func with(params []*param, more ...*param) []*param { return slices.Concat(params, more) }

// routes lists all routes of the API. Each group of routes is defined next to its handlers. The
// most frequent routes come first, because a request is compared with each in turn.
var routes = slices.Concat(
	keyRoutes,
	batchRoutes,
	batchDeleteRoutes,
	transactionRoutes,
	insertRoutes,
	rangeRoutes,
	queryRoutes,
	dataTypeRoutes,
	lockRoutes,
	callRoutes,
	topicRoutes,
	feedRoutes,
	groupRoutes,
	listRoutes,
	dropRoutes,
	typeRoutes,
	indexRoutes,
	statusRoutes,
)
