package rights_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
)

// clientRoute is a way in which a request can reach a member.
type clientRoute struct {
	name string
	// send makes the request of an operation. It returns membertest.ErrNotCarried if the route does not offer the operation.
	send func(*testing.T, *testCaller, membertest.Operation) error
	// isTrusted says that accounts don't apply to the route.
	isTrusted bool
	// lacksGet says that the route has keys of its own, and does not reach those of KV.
	lacksGet bool
}

var clientRoutes = append(overGRPC(), []clientRoute{
	{name: "page", send: fromPage},
	{name: "HTTP", send: overHTTP(httpRequests)},
	{name: "HTTP batch", send: overHTTP(httpBatches)},
	{name: "Redis", send: overRedis, lacksGet: true},
	{name: "local client", send: fromProgram, isTrusted: true},
}...)

// overGRPC returns the routes of the gRPC port.
func overGRPC() (all []clientRoute) {
	for _, r := range membertest.GRPCRoutes {
		send := func(t *testing.T, v *testCaller, op membertest.Operation) error { return r.Send(t, v.conn, op) }
		all = append(all, clientRoute{name: r.Name, send: send})
	}
	return all
}

// testCaller is one caller, with a connection for each route.
type testCaller struct {
	securedMember
	user string // empty without a login
	conn *grpc.ClientConn
	http *http.Client
}

func (s securedMember) visitor(t *testing.T, user string) *testCaller {
	dir := s.DirOf(t, user)
	source, err := certs.Open(certs.Files{Dir: dir}, nil)
	expect.NoError(t, err)
	dialer := &tls.Dialer{Config: source.Current().ClientConfig("")}
	v := &testCaller{securedMember: s, user: user, conn: membertest.Dial(t, s.Member, dir), http: &http.Client{Transport: &http.Transport{DialTLSContext: dialer.DialContext}}}
	t.Cleanup(v.http.CloseIdleConnections)
	return v
}

func fromPage(t *testing.T, v *testCaller, op membertest.Operation) error {
	body, err := protojson.Marshal(op.Request)
	expect.NoError(t, err)
	response, err := v.http.Post("https://"+v.Endpoints().HTTP+"/ui/rpc"+request.FullName(op.Method), "application/json", bytes.NewReader(body))
	expect.NoError(t, err)
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	expect.NoError(t, err)
	if response.StatusCode == http.StatusOK {
		return nil
	}
	var failure struct{ Code, Message string }
	expect.NoError(t, json.Unmarshal(body, &failure))
	for code := range codes.Unauthenticated + 1 {
		if code.String() == failure.Code && code != codes.Unimplemented {
			return status.Error(code, failure.Message)
		}
	}
	return membertest.ErrNotCarried
}

// fromProgram makes a request on data as the program that embeds the member. It does so with the context of the visitor's
// call, as a handler of a service might.
func fromProgram(t *testing.T, v *testCaller, op membertest.Operation) error {
	if !slices.Contains(request.Methods(), request.FullName(op.Method)) {
		return membertest.ErrNotCarried
	}
	if !op.Method.IsStreamingServer() {
		accounts := func() (account.Set, error) { return v.State().AccountSet(), nil }
		ctx := request.WithCaller(t.Context(), (&guard.Guard{Accounts: accounts}).Caller(guard.Credentials{TLS: true, Certificate: certs.Identity{User: v.user}}))
		return v.Servers.Local().Invoke(ctx, request.FullName(op.Method), op.Request, membertest.NewMessage(t, op.Method.Output()))
	}
	conn, err := grpc.NewClient("passthrough:///", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return v.Servers.Local().Dial(ctx) }))
	expect.NoError(t, err)
	defer conn.Close()
	return expect.ErrOf(membertest.FirstResponse(t, conn, op.Method, op.Request))
}
