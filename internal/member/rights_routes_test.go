package member

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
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
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/request"
)

// clientRoute is a way in which a request can reach a member.
type clientRoute struct {
	name string
	// send makes the request of an operation. It returns errNotCarried if the route does not offer the operation.
	send func(*testing.T, *testCaller, operation) error
	// isTrusted says that accounts don't apply to the route.
	isTrusted bool
	// lacksGet says that the route has keys of its own, and does not reach those of KV.
	lacksGet bool
}

var errNotCarried = errors.New("the route does not carry the operation")

var clientRoutes = []clientRoute{
	{name: "own RPC", send: func(t *testing.T, v *testCaller, op operation) error {
		return errOf(firstResponse(t, v.conn, op.method, op.request))
	}},
	{name: "pipeline", send: inPipeline},
	{name: "batch", send: inBatch},
	{name: "in parts", send: func(t *testing.T, v *testCaller, op operation) error {
		if op.name != "KV.Get" {
			return errNotCarried
		}
		return errOf(firstResponse(t, v.conn, methodOfKV("GetInParts"), op.request))
	}},
	{name: "page", send: fromPage},
	{name: "HTTP", send: overHTTP(httpRequests)},
	{name: "HTTP batch", send: overHTTP(httpBatches)},
	{name: "Redis", send: overRedis, lacksGet: true},
	{name: "local client", send: fromProgram, isTrusted: true},
}

// carriers are the RPCs that are routes, and no operations.
var carriers = []string{"KV.Pipeline", "KV.BatchGet", "KV.BatchPut", "Writes.BatchDelete", "KV.GetInParts", "Topics.BatchPublish"}

// testCaller is one caller, with a connection for each route.
type testCaller struct {
	securedMember
	user string // empty without a login
	conn *grpc.ClientConn
	http *http.Client
}

func (s securedMember) visitor(t *testing.T, user string) *testCaller {
	dir := s.dirOf(t, user)
	source, err := certs.Open(certs.Files{Dir: dir}, nil)
	must(t, err)
	dialer := &tls.Dialer{Config: source.Current().ClientConfig("")}
	v := &testCaller{securedMember: s, user: user, conn: connectWith(t, s.Member, dir), http: &http.Client{Transport: &http.Transport{DialTLSContext: dialer.DialContext}}}
	t.Cleanup(v.http.CloseIdleConnections)
	return v
}

// firstResponse calls an RPC of any kind. The response is empty if a stream ends without one.
func firstResponse(t *testing.T, conn *grpc.ClientConn, method protoreflect.MethodDescriptor, r proto.Message) (proto.Message, error) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, request.FullName(method))
	must(t, err)
	must(t, stream.SendMsg(r))
	response := newMessage(t, method.Output())
	if err := stream.RecvMsg(response); !errors.Is(err, io.EOF) {
		return response, err
	}
	return response, nil
}

func methodOfKV(name protoreflect.Name) protoreflect.MethodDescriptor {
	return ringdv1.File_ringd_v1_kv_proto.Services().ByName("KV").Methods().ByName(name)
}

func errorOf(d *ringdv1.ErrorDetail) error {
	return status.Error(codes.Code(d.GetCode()), d.GetMessage())
}

func inPipeline(t *testing.T, v *testCaller, op operation) error {
	one := new(ringdv1.PipelineRequest)
	kinds := one.ProtoReflect().Descriptor().Oneofs().ByName("request").Fields()
	for i := range kinds.Len() {
		if kinds.Get(i).Message() == op.method.Input() {
			one.ProtoReflect().Set(kinds.Get(i), protoreflect.ValueOfMessage(op.request.ProtoReflect()))
		}
	}
	if one.Request == nil {
		return errNotCarried
	}
	response, err := firstResponse(t, v.conn, methodOfKV("Pipeline"), &ringdv1.PipelineRequests{Requests: []*ringdv1.PipelineRequest{one}})
	if err != nil {
		return err
	}
	return errorOf(response.(*ringdv1.PipelineResponses).Responses[0].GetError())
}

func inBatch(t *testing.T, v *testCaller, op operation) error {
	kv := ringdv1.NewKVClient(v.conn)
	switch r := op.request.(type) {
	case *ringdv1.GetRequest:
		response, err := kv.BatchGet(t.Context(), &ringdv1.BatchGetRequest{Requests: []*ringdv1.GetRequest{r}})
		if err != nil {
			return err
		}
		return errorOf(response.Results[0].Error)
	case *ringdv1.PublishRequest:
		response, err := ringdv1.NewTopicsClient(v.conn).BatchPublish(t.Context(), &ringdv1.BatchPublishRequest{Requests: []*ringdv1.PublishRequest{r}})
		if err != nil {
			return err
		}
		return errorOf(response.Results[0].Error)
	case *ringdv1.DeleteRequest:
		response, err := ringdv1.NewWritesClient(v.conn).BatchDelete(t.Context(), &ringdv1.BatchDeleteRequest{Requests: []*ringdv1.DeleteRequest{r}})
		if err != nil {
			return err
		}
		return errorOf(response.Results[0].Error)
	case *ringdv1.PutRequest:
		response, err := kv.BatchPut(t.Context(), &ringdv1.BatchPutRequest{Requests: []*ringdv1.PutRequest{r}})
		if err != nil {
			return err
		}
		return errorOf(response.Results[0].Error)
	}
	return errNotCarried
}

func fromPage(t *testing.T, v *testCaller, op operation) error {
	body, err := protojson.Marshal(op.request)
	must(t, err)
	response, err := v.http.Post("https://"+v.Endpoints().HTTP+"/ui/rpc"+request.FullName(op.method), "application/json", bytes.NewReader(body))
	must(t, err)
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	must(t, err)
	if response.StatusCode == http.StatusOK {
		return nil
	}
	var failure struct{ Code, Message string }
	must(t, json.Unmarshal(body, &failure))
	for code := range codes.Unauthenticated + 1 {
		if code.String() == failure.Code && code != codes.Unimplemented {
			return status.Error(code, failure.Message)
		}
	}
	return errNotCarried
}

// fromProgram makes a request on data as the program that embeds the member. It does so with the context of the visitor's
// call, as a handler of a service might.
func fromProgram(t *testing.T, v *testCaller, op operation) error {
	if !slices.Contains(request.Methods(), request.FullName(op.method)) {
		return errNotCarried
	}
	if !op.method.IsStreamingServer() {
		accounts := func() (account.Set, error) { return v.State().AccountSet(), nil }
		ctx := request.WithCaller(t.Context(), (&guard.Guard{Accounts: accounts}).Caller(guard.Credentials{TLS: true, Certificate: certs.Identity{User: v.user}}))
		return v.servers.Local().Invoke(ctx, request.FullName(op.method), op.request, newMessage(t, op.method.Output()))
	}
	conn, err := grpc.NewClient("passthrough:///", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return v.servers.Local().Dial(ctx) }))
	must(t, err)
	defer conn.Close()
	return errOf(firstResponse(t, conn, op.method, op.request))
}
