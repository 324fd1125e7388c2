package http

import (
	"context"
	"errors"
	"net/http"
	"reflect"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

const typePath = "types/{type}"

var changedType = []responseSpec{{
	status:  http.StatusOK,
	doc:     "The bucket type after the change.",
	content: bucketType{},
}}

var typeRoutes = []route{
	{
		id:        "listBucketTypes",
		summary:   "List the bucket types",
		method:    http.MethodGet,
		path:      "types",
		serve:     listBucketTypes,
		responses: []responseSpec{{status: http.StatusOK, doc: "All bucket types.", content: bucketTypes{}}},
	},
	{
		id:      "getBucketType",
		summary: "Describe a bucket type",
		method:  http.MethodGet,
		path:    typePath,
		serve:   getBucketType,
		responses: []responseSpec{
			{
				status:  http.StatusOK,
				doc:     "The bucket type.",
				content: bucketType{},
				headers: []*responseHeader{headerSeries, headerAllSeries},
			},
		},
	},
	{
		id:      "createBucketType",
		summary: "Create a bucket type, unless it exists with these options",
		method:  http.MethodPut,
		path:    typePath,
		writes:  true,
		body:    bodySpec{bucketType{}, optionsLimit},
		serve:   createBucketType,
		responses: []responseSpec{
			{status: http.StatusCreated, doc: "The bucket type is created.", content: bucketType{}},
			{
				status:  http.StatusOK,
				doc:     "The bucket type existed with these options. With others, the status is 409.",
				content: bucketType{},
			},
		},
	},
	{
		id:        "updateBucketType",
		summary:   "Change the given options of a bucket type, unless it lacks those in only_if",
		method:    http.MethodPatch,
		path:      typePath,
		writes:    true,
		body:      bodySpec{typeChange{}, optionsLimit},
		serve:     updateBucketType,
		responses: changedType,
	},
}

func optionsLimit(request.Limits) (int, string) {
	return smallBytes, "for the options of a bucket type"
}

type bucketTypes struct {
	Types []bucketType `json:"types" doc:"In the order of their names."`
}

func listBucketTypes(x *requestState) error {
	got, err := do[*ringdv1.ListBucketTypesResponse](x, new(ringdv1.ListBucketTypesRequest))
	if err != nil {
		return err
	}
	var out bucketTypes
	for _, t := range got.BucketTypes {
		out.Types = append(out.Types, descriptionOf(t))
	}
	return x.sendJSON(http.StatusOK, out)
}

func getBucketType(x *requestState) error {
	t, err := x.describeType()
	if err != nil {
		return err
	}
	if orZero(t.Strict) {
		x.set(headerSeries, "true")
	}
	if x.session.WireVersion() >= allSeriesWireVersion {
		x.set(headerAllSeries, "true")
	}
	return x.sendJSON(http.StatusOK, t)
}

func (x *requestState) describeType() (bucketType, error) {
	got, err := do[*ringdv1.DescribeBucketTypeResponse](x, &ringdv1.DescribeBucketTypeRequest{Name: x.names.bucketType})
	if err != nil {
		return bucketType{}, err
	}
	return descriptionOf(got.BucketType), nil
}

func createBucketType(x *requestState) error {
	if len(x.body) == 0 {
		x.body = []byte("{}")
	}
	var given bucketType
	if err := x.decodeType(&given, &given); err != nil {
		return err
	}
	if given.RemoveIndexes != nil {
		return replica.Invalid("remove_indexes", "is only valid when updating a bucket type: send it with PATCH")
	}
	asked, err := given.message(x.names.bucketType)
	if err != nil {
		return err
	}
	wanted := optionsOf(asked)
	if orZero(given.Feed) && asked.FeedRetention == nil {
		// The request enables the feed without giving a retention. A new type gets the default, and an
		// existing type counts as matching whatever its retention is.
		wanted.Feed = given.Feed
		asked.FeedRetention = durationpb.New(request.FeedRetentionDefault)
	}
	if !x.session.IsAdministrator() {
		// Any user may declare a type that exists. Look first, or each start of a program would leave a
		// denial in the audit log.
		if err := x.sendExistingType(wanted, errNoSuchType); !errors.Is(err, errNoSuchType) {
			return err
		}
	}
	created, err := do[*ringdv1.CreateBucketTypeResponse](x, &ringdv1.CreateBucketTypeRequest{BucketType: asked})
	switch {
	case err == nil:
		return x.sendJSON(http.StatusCreated, descriptionOf(created.BucketType))
	case request.Detail(err).Code == request.CodePrecondition:
		return x.sendExistingType(wanted, err)
	}
	return err
}

var errNoSuchType = errors.New("the bucket type does not exist")

// sendExistingType responds with 200 if the bucket type exists with the wanted options. If it exists
// with others, the error lists the differences. If it does not exist, the error is refusal.
func (x *requestState) sendExistingType(wanted bucketType, refusal error) error {
	t, err := x.describeType()
	if err != nil {
		if request.Detail(err).Code == request.CodeNotFound {
			return refusal
		}
		return err
	}
	differences := t.differences(wanted)
	if differences == nil {
		return x.sendJSON(http.StatusOK, t)
	}
	conflict := replica.Errorf(replica.KindPrecondition,
		"bucket type %q exists with other options: %s. Update the type (with PATCH, or a library's update method), or choose another name",
		*t.Name, mismatchText(differences))
	conflict.Field = differences[0].option
	return withStatus(http.StatusConflict, conflict)
}

func updateBucketType(x *requestState) error {
	var given typeChange
	if err := x.decodeType(&given, &given.bucketType); err != nil {
		return err
	}
	ctx := x.context()
	if given.OnlyIf != nil {
		condition, err := given.OnlyIf.condition()
		if err != nil {
			return err
		}
		ctx = request.WithTypeCondition(ctx, condition)
	}
	asked, err := given.message(x.names.bucketType)
	if err != nil {
		return err
	}
	if err := x.checkFixed(given.bucketType); err != nil {
		return err
	}
	return x.changeType(ctx, &ringdv1.UpdateBucketTypeRequest{
		BucketType:    asked,
		RemoveIndexes: given.RemoveIndexes,
		FeedOn:        orZero(given.Feed),
	})
}

// checkFixed refuses a change of an immutable option. A request may repeat the current values, so
// that clients can send back what a GET returned. The check is made here because the protocol can't
// distinguish, for example, "strict": false from an unset option.
func (x *requestState) checkFixed(given bucketType) error {
	fixed := bucketType{
		Data: given.Data, Strict: given.Strict, Separator: given.Separator, N: given.N, Precision: given.Precision,
		Shared: given.Shared, HomeElsewhere: given.HomeElsewhere, ReadOnly: given.ReadOnly,
	}
	if reflect.ValueOf(fixed).IsZero() {
		return nil
	}
	t, err := x.describeType()
	if err != nil {
		return err
	}
	if d := t.differences(fixed); d != nil {
		return replica.Invalid(d[0].option, "is %s for bucket type %q, and no request can change it to %s",
			d[0].has, *t.Name, d[0].wanted)
	}
	return nil
}

func (x *requestState) changeType(ctx context.Context, change *ringdv1.UpdateBucketTypeRequest) error {
	got, err := request.As[*ringdv1.UpdateBucketTypeResponse](x.session.Do(ctx, change))
	if err != nil {
		return err
	}
	return x.sendJSON(http.StatusOK, descriptionOf(got.BucketType))
}
