package http

import (
	"cmp"
	"net/http"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

const indexPath = "indexes/{index}"

var indexRoutes = []route{
	{
		id:        "addIndex",
		summary:   "Add an index, unless it exists",
		method:    http.MethodPut,
		path:      indexPath,
		typed:     true,
		writes:    true,
		serve:     addIndex,
		responses: changedType,
	},
	{
		id:        "removeIndex",
		summary:   "Remove an index",
		method:    http.MethodDelete,
		path:      indexPath,
		typed:     true,
		writes:    true,
		serve:     removeIndex,
		responses: changedType,
	},
	{
		id:        "getIndexProgress",
		summary:   "Tell how far an index is built",
		method:    http.MethodGet,
		path:      "index-progress",
		typed:     true,
		params:    []*param{paramBuiltIndex, paramWait},
		serve:     getIndexProgress,
		responses: []responseSpec{{status: http.StatusOK, doc: "The progress.", content: indexProgress{}}},
	},
}

// waitMax limits how long a request may wait for an index to be built. The connection is idle
// during that time.
const waitMax = 5 * time.Minute

// progressBackoff spaces out the checks of an index's progress, because each asks every partition.
var progressBackoff = clock.Backoff{Min: 20 * time.Millisecond, Max: time.Second}

var paramBuiltIndex = &param{
	name: paramIndex.name, schema: text, set: paramIndex.set,
	doc: "The name of an index of the bucket type. Leave it out for the index of an ordered type's keys.",
}

var paramWait = &param{
	name: "wait", schema: text, doc: "The answer comes once the index is built, or after this time, such as 30s.",
	set: func(o *requestOptions, v string) error {
		d, err := parseDuration(v)
		o.wait = d.AsDuration()
		if err == nil && (o.wait < 0 || o.wait > waitMax) {
			return errUse("up to " + waitMax.String() + ", and ask again if the index is not built by then")
		}
		return err
	},
}

func (x *requestState) typeName() string {
	return cmp.Or(x.names.bucketType, replica.DefaultBucketType)
}

func addIndex(x *requestState) error {
	return x.changeType(x.context(), &ringdv1.UpdateBucketTypeRequest{
		BucketType: &ringdv1.BucketType{Name: x.typeName(), Indexes: []string{x.names.key}},
	})
}

func removeIndex(x *requestState) error {
	err := x.changeType(x.context(), &ringdv1.UpdateBucketTypeRequest{
		BucketType:    &ringdv1.BucketType{Name: x.typeName()},
		RemoveIndexes: []string{x.names.key},
	})
	if err != nil && request.Detail(err).Field == "index" { // the bucket type has no such index
		return replica.Errorf(replica.KindNotFound, "%v", err)
	}
	return err
}

type indexProgress struct {
	Ready      uint32 `json:"ready" doc:"How many of the partitions can answer a query."`
	Partitions uint32 `json:"partitions"`
	WaitsFor   string `json:"waits_for,omitempty" doc:"Why one of the others can't."`
}

func getIndexProgress(x *requestState) error {
	until := clock.Now().Add(x.options.wait)
	for pause := progressBackoff.Min; ; pause = progressBackoff.Next(pause) {
		got, err := do[*ringdv1.IndexProgressResponse](x, &ringdv1.IndexProgressRequest{
			BucketType: x.names.bucketType,
			Index:      x.options.index,
		})
		if err != nil {
			return err
		}
		left := until.Sub(clock.Now())
		if got.Ready == got.Partitions || left <= 0 || !clock.Sleep(x.r.Context(), min(pause, left)) {
			return x.sendJSON(http.StatusOK, indexProgress{got.Ready, got.Partitions, got.WaitsFor})
		}
	}
}
