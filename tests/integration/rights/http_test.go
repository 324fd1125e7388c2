package rights_test

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
)

// httpRequest is how a client asks for an operation over HTTP. The zero value says that HTTP does not offer it.
type httpRequest struct {
	method, path, body string
	// hasContext says that the request has an empty Ringd-Context.
	hasContext bool
}

const bucketPath = "/v1/buckets/b"

// httpRequests must have each operation that has a row.
var httpRequests = map[string]httpRequest{
	"KV.Get":                 {method: "GET", path: bucketPath + "/keys/k"},
	"KV.Put":                 {method: "PUT", path: bucketPath + "/keys/k", hasContext: true},
	"KV.Delete":              {method: "DELETE", path: bucketPath + "/keys/k"},
	"KV.ListKeys":            {method: "GET", path: bucketPath + "/keys"},
	"Ranges.ListRange":       {method: "GET", path: bucketPath + "/range"},
	"Ranges.CountKeys":       {method: "GET", path: bucketPath + "/count"},
	"Queries.Find":           {method: "GET", path: bucketPath + "/query?index=city"},
	"Queries.CountMatches":   {method: "GET", path: bucketPath + "/query/count?index=city"},
	"Indexes.IndexProgress":  {method: "GET", path: "/v1/index-progress?index=city"},
	"Drops.DropBucket":       {method: "POST", path: bucketPath + "/drop"},
	"Drops.DeletePrefix":     {method: "POST", path: bucketPath + "/delete-prefix?prefix=p"},
	"Drops.DeleteBucketType": {method: "POST", path: "/v1/types/default/delete"},
	"KV.ListBuckets":         {method: "GET", path: "/v1/buckets"},
	"Values.Overwrite":       {method: "PUT", path: bucketPath + "/keys/k"},
	"Values.Expire":          {method: "PATCH", path: bucketPath + "/keys/k?ttl=1h"},
	"Writes.Insert":          {method: "POST", path: bucketPath + "/keys"},
	"Writes.Patch":           {method: "PATCH", path: bucketPath + "/keys/k", body: "{}"},
	"DataTypes.Fetch":        {method: "GET", path: bucketPath + "/datatypes/k"},
	"DataTypes.Update":       {method: "POST", path: bucketPath + "/datatypes/k", body: `{"changes":[]}`},
	"Counters.Increment":     {method: "POST", path: bucketPath + "/counters/k"},
	"Locks.Acquire":          {method: "POST", path: bucketPath + "/locks/k?ttl=10s"},
	"Locks.Renew":            {method: "PUT", path: bucketPath + "/locks/k?ttl=10s&token=1&lease_id=00112233445566778899aabbccddeeff"},
	"Locks.Release":          {method: "DELETE", path: bucketPath + "/locks/k?token=1&lease_id=00112233445566778899aabbccddeeff"},
	"Locks.Holder":           {method: "GET", path: bucketPath + "/locks/k"},
	"Services.Call":          {method: "POST", path: "/v1/services/b/m/keys/k"},
	"Feeds.Changes":          {method: "GET", path: bucketPath + "/changes"},
	"Feeds.DeleteGroup":      {method: "DELETE", path: bucketPath + "/groups/g"},
	"Polls.PollGroup":        {method: "POST", path: bucketPath + "/groups/g/poll?reader=r"},
	"Polls.RenewReader":      {method: "POST", path: bucketPath + "/groups/g/renew?reader=r"},
	"Polls.LeaveGroup":       {method: "POST", path: bucketPath + "/groups/g/leave?reader=r"},
	"Groups.ListGroups":      {method: "GET", path: "/v1/groups"},
	"Topics.Publish":         {method: "POST", path: "/v1/topics/b"},
	"Topics.Subscribe":       {method: "GET", path: "/v1/topics/b"},
	"Admin.Status":           {method: "GET", path: "/v1/status"},

	"Transactions.Transact": {method: "POST", path: "/v1/transactions", body: `{"bucket":"b","conditions":[{"key":"k","exists":true}],"operations":[{"delete":{"key":"k"}}]}`},

	"Admin.ListBucketTypes":    {method: "GET", path: "/v1/types"},
	"Admin.DescribeBucketType": {method: "GET", path: "/v1/types/default"},
	"Admin.CreateBucketType":   {method: "PUT", path: "/v1/types/calls"}, // a reserved name: anybody may declare a type that exists
	"Admin.UpdateBucketType":   {method: "PATCH", path: "/v1/types/default", body: "{}"},
	"Accounts.WhoAmI":          {method: "GET", path: "/v1/whoami"},
	"Monitor.Health":           {method: "GET", path: "/v1/alarms"},

	"Indexes.Query": {}, "Notes.ExplainBucket": {},
	"Records.Scan": {}, "Records.Restore": {}, "Feeds.GroupChanges": {}, "Redis.Execute": {},
	"Groups.RefuseRestoredGroups": {}, "Groups.AdmitNewGroups": {}, "Groups.DeleteUnknownGroup": {}, "GroupOwners.AssignGroup": {},
}

var httpBatches = map[string]httpRequest{
	"KV.Get":           {method: "POST", path: bucketPath + "/batch/get", body: `{"items":[{"key":"k"}]}`},
	"KV.Put":           {method: "POST", path: bucketPath + "/batch/put", body: `{"items":[{"key":"k","value":"","context":""}]}`},
	"KV.Delete":        {method: "POST", path: bucketPath + "/batch/delete", body: `{"items":[{"key":"k"}]}`},
	"Values.Overwrite": {method: "POST", path: bucketPath + "/batch/put", body: `{"items":[{"key":"k","value":""}]}`},
}

// overHTTP returns clientRoute.send for the given requests.
func overHTTP(requests map[string]httpRequest) func(*testing.T, *testCaller, membertest.Operation) error {
	return func(t *testing.T, v *testCaller, op membertest.Operation) error {
		if _, ok := httpRequests[op.Name]; !ok && slices.Contains(request.Methods(), request.FullName(op.Method)) {
			t.Errorf("%s is not in httpRequests", op.Name)
		}
		asked := requests[op.Name]
		if asked.method == "" {
			return membertest.ErrNotCarried
		}
		r, err := http.NewRequestWithContext(t.Context(), asked.method, "https://"+v.Endpoints().HTTP+asked.path, strings.NewReader(asked.body))
		expect.NoError(t, err)
		if asked.body != "" {
			r.Header.Set("Content-Type", "application/json")
		}
		if asked.method == http.MethodPatch {
			r.Header.Set("Content-Type", "application/merge-patch+json")
		}
		if asked.hasContext {
			r.Header.Set("Ringd-Context", `""`)
		}
		response, err := v.http.Do(r)
		expect.NoError(t, err)
		defer response.Body.Close()
		if response.Header.Get("Content-Type") == "text/event-stream" {
			return nil // the stream has no end
		}
		body, err := io.ReadAll(response.Body)
		expect.NoError(t, err)
		return refusalIn(response.StatusCode, body)
	}
}

// refusalIn translates an HTTP response to the status that gRPC would have given.
func refusalIn(code int, body []byte) error {
	var batch struct {
		Results []struct{ Error struct{ Code string } }
	}
	switch {
	case code == http.StatusUnauthorized:
		return status.Error(codes.Unauthenticated, string(body))
	case code == http.StatusForbidden, json.Unmarshal(body, &batch) == nil && len(batch.Results) > 0 && batch.Results[0].Error.Code == "denied":
		return status.Error(codes.PermissionDenied, string(body))
	case code >= http.StatusInternalServerError:
		return status.Error(codes.Internal, string(body))
	}
	return nil
}
