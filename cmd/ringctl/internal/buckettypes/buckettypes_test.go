package buckettypes

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/prototext"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

func TestCheckMembers(t *testing.T) {
	for _, c := range []struct{ bucketType, capabilities, state, want string }{
		{``, "", "", ""},
		{`strict:true`, "feeds", "", "without strict"},
		{`strict:true`, "strict-keys", "", ""},
		{`strict:true`, "", "gone", ""},
		{`feed_retention{seconds:60}`, "strict-keys", "", "without change feeds"},
		{`feed_retention{seconds:60}`, "feeds", "", ""},
	} {
		bucketType := new(ringdv1.BucketType)
		if err := prototext.Unmarshal([]byte(c.bucketType), bucketType); err != nil {
			t.Fatal(err)
		}
		admin := statusOf{members: []*ringdv1.Member{{Capabilities: []string{"feeds", "strict-keys"}}, {State: c.state, Capabilities: []string{c.capabilities}}}}
		if err := CheckMembers(t.Context(), admin, bucketType); (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if CheckMembers(t.Context(), statusOf{err: errors.New("away")}, &ringdv1.BucketType{Strict: true}) == nil {
		t.Error("members that are unknown count as upgraded")
	}
}

// statusOf is a service Admin that only answers Status.
type statusOf struct {
	ringdv1.AdminClient
	members []*ringdv1.Member
	err     error
}

func (s statusOf) Status(context.Context, *ringdv1.StatusRequest, ...grpc.CallOption) (*ringdv1.StatusResponse, error) {
	return &ringdv1.StatusResponse{Members: s.members}, s.err
}
