package onewriter

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/clustertest"
	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// withoutRow has the services, RPCs and routes that no row sends, by the reason.
var withoutRow = map[string][]string{
	"they neither change nor read keys": {
		"Accounts", "UserLimits", "Backups", "Cuts", "GossipKeys", "Monitor", "Stops", "Groups", "GroupOwners", "Feeds/DeleteGroup", "Indexes/IndexProgress",
		"Admin/Status", "Admin/Ring", "Admin/Members", "Admin/Abort", "Admin/Cancel", "Admin/RemoveMember", "Admin/Transfers",
		"Admin/ListBucketTypes", "Admin/DescribeBucketType", "Admin/GetSettings", "Admin/CheckTrees", "Admin/Inspect", "Scrubs", "Purges",
		"GET /index-progress", "GET /status", "GET /openapi.json",
		"GET /types", "GET /types/{type}", "GET /alarms", "GET /whoami",
		"Polls/RenewReader", "POST /groups/{group}/renew", "POST /buckets/{bucket}/groups/{group}/renew",
		"Polls/LeaveGroup", "POST /groups/{group}/leave", "POST /buckets/{bucket}/groups/{group}/leave",
		"GET /groups", "DELETE /groups/{group}", "DELETE /buckets/{bucket}/groups/{group}",
	},
	"episodes send them, as faults and as changes of types": {
		"Admin/StageChange", "Admin/Plan", "Admin/Commit", "Admin/Repair", "Admin/Verify",
		"Admin/CreateBucketType", "Admin/UpdateBucketType", "Admin/UpdateSettings",
		"PUT /types/{type}", "PATCH /types/{type}", "PUT /indexes/{index}", "DELETE /indexes/{index}",
	},
	"they are for a cluster that has lost data, of which the manual promises no state": {
		"Admin/Recover", "Admin/RepairIncomplete", "Admin/Salvage",
	},
	"it only words a note for people":              {"Notes"},
	"topics store nothing":                         {"Topics", "POST /topics/{topic}", "GET /topics/{topic}"},
	"they need a second cluster: see jepsen sites": {"Sites", "SiteHistories", "SiteLines", "Standbys"},
	"what they store is up to a program that embeds ringd: see the workload entities": {
		"Services", "POST /services/{service}/{method}/keys/{key}", "POST /services/{service}/{method}/partitions/{partition}",
	},
	"they are further ways to follow a feed, and change no keys": {
		"Feeds/GroupChanges", "GET /changes", "POST /changes", "POST /buckets/{bucket}/changes",
	},
}

// recorder notes requests, and sends none.
type recorder struct{ sent []string }

var errRecorded = errors.New("recorded")

func (r *recorder) RoundTrip(h *http.Request) (*http.Response, error) {
	r.sent = append(r.sent, h.Method+" "+strings.TrimPrefix(strings.TrimPrefix(h.URL.Path, "/v1"), "/types/t"))
	return nil, errRecorded
}

func (r *recorder) recordEvent(method string) error {
	r.sent = append(r.sent, strings.TrimPrefix(method, "/ringd.v1."))
	return errRecorded
}

// sentByRows returns the RPCs and the HTTP requests that the rows send.
func sentByRows(t *testing.T) []string {
	var r recorder
	conn, err := grpc.NewClient("passthrough:///unused", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithUnaryInterceptor(func(_ context.Context, method string, _, _ any, _ *grpc.ClientConn, _ grpc.UnaryInvoker, _ ...grpc.CallOption) error {
			return r.recordEvent(method)
		}),
		grpc.WithStreamInterceptor(func(_ context.Context, _ *grpc.StreamDesc, _ *grpc.ClientConn, method string, _ grpc.Streamer, _ ...grpc.CallOption) (grpc.ClientStream, error) {
			return nil, r.recordEvent(method)
		}))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	rows := []frontEndSenders{deleteType.senders}
	for _, o := range operations {
		rows = append(rows, o.senders)
	}
	for _, w := range reads {
		rows = append(rows, w.senders)
	}
	for _, row := range rows {
		for _, d := range filter([]frontEnd{viaHTTP, viaGRPC}, func(d frontEnd) bool { return row.of(d) != nil }) {
			for _, overwrite := range []bool{false, true} {
				b := &bucket{typ: &bucketType{name: "t"}, name: "0", keys: []*key{{name: "k"}}}
				q := &request{
					bucket: b, key: b.keys[0], frontEnd: d, overwrite: overwrite, changes: []model.Change{{}},
					at: &member{httpAddr: "unused", conn: conn, http: &http.Client{Transport: &r}},
				}
				if err := q.send(t.Context(), row); !errors.Is(err, errRecorded) {
					t.Errorf("after %s, the error is %v", r.sent[len(r.sent)-1], err)
				}
			}
		}
	}
	return r.sent
}

// rpcs returns all RPCs of the protocol.
func rpcs() (names []string) {
	protoregistry.GlobalFiles.RangeFilesByPackage("ringd.v1", func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			s := f.Services().Get(i)
			for j := range s.Methods().Len() {
				names = append(names, string(s.Name()+"/"+s.Methods().Get(j).Name()))
			}
		}
		return true
	})
	return names
}

// routes returns the routes that a member describes, without the version and the bucket type.
func routes(t *testing.T) (names []string) {
	c := clustertest.Start(t, devcluster.Config{Members: []devcluster.Member{{Name: "a"}}, Partitions: partitions})
	m := &member{httpAddr: c.Member("a").Endpoints().HTTP, http: &http.Client{}}
	answer, err := m.call(t.Context(), http.MethodGet, "/v1/openapi.json", nil, nil)
	var description struct{ Paths map[string]map[string]any }
	if err := errors.Join(err, json.Unmarshal(answer.body, &description)); err != nil {
		t.Fatal(err)
	}
	for path, methods := range description.Paths {
		for method := range methods {
			names = append(names, strings.ToUpper(method)+" "+strings.Replace(strings.TrimPrefix(path, "/v1"), "/types/{type}/", "/", 1))
		}
	}
	return names
}

func TestEveryRequestHasARow(t *testing.T) {
	sent, offered := sentByRows(t), slices.Concat(rpcs(), routes(t))
	var excused []string
	for _, names := range withoutRow {
		excused = append(excused, names...)
	}
	covers := func(excuse, name string) bool {
		return name == excuse || strings.HasPrefix(name, excuse+"/") && !strings.Contains(name, " ")
	}
	for _, name := range offered {
		pattern := regexp.MustCompile("^" + regexp.MustCompile(`\{\w+\}`).ReplaceAllString(name, "[^/]+") + "$")
		hasRow := slices.ContainsFunc(sent, pattern.MatchString)
		if isExcused := slices.ContainsFunc(excused, func(e string) bool { return covers(e, name) }); hasRow == isExcused {
			t.Errorf("%s has a row: %v, and is in withoutRow: %v. If it changes or reads keys, it needs a row in operations or reads", name, hasRow, isExcused)
		}
	}
	for _, e := range excused {
		if !slices.ContainsFunc(offered, func(name string) bool { return covers(e, name) }) {
			t.Errorf("withoutRow has %s, which members don't offer", e)
		}
	}
}
