package requests_test

import (
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
)

func (p protocol) testTransactionGrants(t *testing.T) {
	type operation = ringdv1.TransactRequest_Operation
	key := func(bucket string) *ringdv1.Key {
		return &ringdv1.Key{BucketType: "strict", Bucket: []byte(bucket), Key: []byte("k")}
	}
	get := func(b string) *operation {
		return &operation{Kind: &ringdv1.TransactRequest_Operation_Get{Get: key(b)}}
	}
	put := func(b string) *operation {
		return &operation{Kind: &ringdv1.TransactRequest_Operation_Put{Put: &ringdv1.TransactRequest_Put{Key: key(b)}}}
	}
	patch := func(r *ringdv1.PatchRequest) *operation {
		r.Key = key("mine")
		return &operation{Kind: &ringdv1.TransactRequest_Operation_Patch{Patch: r}}
	}
	update := patch(&ringdv1.PatchRequest{JsonPatch: []byte("[]")})
	as := func(user string, action ringdv1.Action) func(*ringdv1.Key, ...*operation) error {
		c := ringdv1.NewTransactionsClient(p.NewUser(t, user, &ringdv1.Range{BucketType: "strict", Bucket: []byte("mine")}, action))
		return func(absent *ringdv1.Key, operations ...*operation) error {
			r := &ringdv1.TransactRequest{Operations: operations}
			if absent != nil {
				r.Conditions = []*ringdv1.TransactRequest_Condition{{Key: absent, Requires: new(ringdv1.TransactRequest_Condition_Version)}}
			}
			return expect.ErrOf(c.Transact(t.Context(), r))
		}
	}
	reader, writer := as("transacts-reads", membertest.ToRead), as("transacts-writes", membertest.ToWrite)
	expect.NoError(t, reader(key("mine"), get("mine")))
	expect.NoError(t, writer(nil, put("mine")))
	expect.NoError(t, writer(nil, patch(&ringdv1.PatchRequest{Value: []byte("v")})))
	for _, err := range []error{
		reader(nil, update), writer(nil, update),
		reader(nil, get("mine"), get("theirs")), reader(key("theirs"), get("mine")), reader(nil, get("mine"), put("mine")),
		writer(nil, put("mine"), put("theirs")), writer(nil, put("mine"), get("mine")), writer(key("mine"), put("mine")),
	} {
		expect.RefusedWith(t, err, codes.PermissionDenied, "")
	}
}
