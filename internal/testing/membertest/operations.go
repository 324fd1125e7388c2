package membertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/internal/testing/expect"
)

// ErrNotCarried says that a route does not offer an operation.
var ErrNotCarried = errors.New("the route does not carry the operation")

// GRPCRoutes are the ways in which a request can reach the gRPC port. Send returns ErrNotCarried if the
// route does not offer the operation.
var GRPCRoutes = []struct {
	Name string
	Send func(*testing.T, *grpc.ClientConn, Operation) error
}{
	{"own RPC", inOwnRPC},
	{"pipeline", inPipeline},
	{"batch", inBatch},
	{"in parts", inParts},
}

// carriers are the RPCs that are routes, and no operations.
var carriers = []string{"KV.Pipeline", "KV.BatchGet", "KV.BatchPut", "Writes.BatchDelete", "KV.GetInParts", "Topics.BatchPublish"}

// FirstResponse calls an RPC of any kind. The response is empty if a stream ends without one.
func FirstResponse(t *testing.T, conn *grpc.ClientConn, method protoreflect.MethodDescriptor, r proto.Message) (proto.Message, error) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, request.FullName(method))
	expect.NoError(t, err)
	expect.NoError(t, stream.SendMsg(r))
	response := NewMessage(t, method.Output())
	if err := stream.RecvMsg(response); !errors.Is(err, io.EOF) {
		return response, err
	}
	return response, nil
}

func methodOfKV(name protoreflect.Name) protoreflect.MethodDescriptor {
	return ringdv1.File_ringd_v1_kv_proto.Services().ByName("KV").Methods().ByName(name)
}

// ErrorOf returns the status that a call would have ended with, or nil without a detail.
func ErrorOf(d *ringdv1.ErrorDetail) error {
	return status.Error(codes.Code(d.GetCode()), d.GetMessage())
}

func inOwnRPC(t *testing.T, conn *grpc.ClientConn, op Operation) error {
	return expect.ErrOf(FirstResponse(t, conn, op.Method, op.Request))
}

func inParts(t *testing.T, conn *grpc.ClientConn, op Operation) error {
	if op.Name != "KV.Get" {
		return ErrNotCarried
	}
	return expect.ErrOf(FirstResponse(t, conn, methodOfKV("GetInParts"), op.Request))
}

func inPipeline(t *testing.T, conn *grpc.ClientConn, op Operation) error {
	one := new(ringdv1.PipelineRequest)
	kinds := one.ProtoReflect().Descriptor().Oneofs().ByName("request").Fields()
	for i := range kinds.Len() {
		if kinds.Get(i).Message() == op.Method.Input() {
			one.ProtoReflect().Set(kinds.Get(i), protoreflect.ValueOfMessage(op.Request.ProtoReflect()))
		}
	}
	if one.Request == nil {
		return ErrNotCarried
	}
	response, err := FirstResponse(t, conn, methodOfKV("Pipeline"), &ringdv1.PipelineRequests{Requests: []*ringdv1.PipelineRequest{one}})
	if err != nil {
		return err
	}
	return ErrorOf(response.(*ringdv1.PipelineResponses).Responses[0].GetError())
}

func inBatch(t *testing.T, conn *grpc.ClientConn, op Operation) error {
	kv := ringdv1.NewKVClient(conn)
	switch r := op.Request.(type) {
	case *ringdv1.GetRequest:
		response, err := kv.BatchGet(t.Context(), &ringdv1.BatchGetRequest{Requests: []*ringdv1.GetRequest{r}})
		if err != nil {
			return err
		}
		return ErrorOf(response.Results[0].Error)
	case *ringdv1.PublishRequest:
		response, err := ringdv1.NewTopicsClient(conn).BatchPublish(t.Context(), &ringdv1.BatchPublishRequest{Requests: []*ringdv1.PublishRequest{r}})
		if err != nil {
			return err
		}
		return ErrorOf(response.Results[0].Error)
	case *ringdv1.DeleteRequest:
		response, err := ringdv1.NewWritesClient(conn).BatchDelete(t.Context(), &ringdv1.BatchDeleteRequest{Requests: []*ringdv1.DeleteRequest{r}})
		if err != nil {
			return err
		}
		return ErrorOf(response.Results[0].Error)
	case *ringdv1.PutRequest:
		response, err := kv.BatchPut(t.Context(), &ringdv1.BatchPutRequest{Requests: []*ringdv1.PutRequest{r}})
		if err != nil {
			return err
		}
		return ErrorOf(response.Results[0].Error)
	}
	return ErrNotCarried
}

// Operation is an RPC that does something by itself, with a request for it.
type Operation struct {
	Name    string
	Method  protoreflect.MethodDescriptor
	Request proto.Message
}

// ServedMethods returns the RPCs of the member's gRPC port. Reflection lists its services in the order of their names.
func ServedMethods(t *testing.T, conn *grpc.ClientConn) (all []protoreflect.MethodDescriptor) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stream, err := reflectionpb.NewServerReflectionClient(conn).ServerReflectionInfo(ctx)
	expect.NoError(t, err)
	expect.NoError(t, stream.Send(&reflectionpb.ServerReflectionRequest{MessageRequest: new(reflectionpb.ServerReflectionRequest_ListServices)}))
	listed, err := stream.Recv()
	expect.NoError(t, err)
	for _, service := range listed.GetListServicesResponse().Service {
		d, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(service.Name))
		expect.NoError(t, err)
		methods := d.(protoreflect.ServiceDescriptor).Methods()
		for i := range methods.Len() {
			all = append(all, methods.Get(i))
		}
	}
	return all
}

// Operations returns the operations that the member offers. It fails if a row of the core's table is not among them.
func Operations(t *testing.T, conn *grpc.ClientConn) (all []Operation) {
	unserved := request.Methods()
	for _, method := range ServedMethods(t, conn) {
		service := string(method.Parent().Name())
		name, row := fmt.Sprintf("%s.%s", service, method.Name()), slices.Index(unserved, request.FullName(method))
		if row >= 0 {
			unserved = slices.Delete(unserved, row, row+1)
		}
		if slices.Contains(carriers, name) {
			continue
		}
		op := Operation{name, method, NewMessage(t, method.Input())}
		aimAtBucket(op.Request.ProtoReflect())
		all = append(all, op)
	}
	expect.Equal(t, "rows that the member does not serve", fmt.Sprint(unserved), "[]")
	return all
}

// NewMessage returns an empty message of a type.
func NewMessage(t *testing.T, d protoreflect.MessageDescriptor) proto.Message {
	kind, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
	expect.NoError(t, err)
	return kind.New().Interface()
}

// aimAtBucket makes a request name the bucket "b", if it can name a bucket, or else the service "b".
func aimAtBucket(m protoreflect.Message) {
	if r, ok := m.Interface().(*ringdv1.TransactRequest); ok {
		r.Conditions = []*ringdv1.TransactRequest_Condition{{Key: KeyInBucket("b")}}
		r.Operations = []*ringdv1.TransactRequest_Operation{{Kind: &ringdv1.TransactRequest_Operation_Delete{Delete: KeyInBucket("b")}}}
	}
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		switch f := fields.Get(i); {
		case f.IsList():
		case f.Name() == "bucket", f.Name() == "topic", f.Name() == "pattern":
			m.Set(f, protoreflect.ValueOfBytes([]byte("b")))
		case f.Name() == "join":
			aimAtBucket(m.Mutable(f).Message())
		case f.Name() == "group", f.Name() == "service" && m.Descriptor().Name() == "CallRequest":
			m.Set(f, protoreflect.ValueOfString("b"))
		case f.Message() != nil && f.Message().Name() == "Key":
			m.Set(f, protoreflect.ValueOfMessage(KeyInBucket("b").ProtoReflect()))
		case f.Message() != nil && f.Message().Name() == "Range":
			m.Set(f, protoreflect.ValueOfMessage(OneBucket("b").ProtoReflect()))
		}
	}
}
