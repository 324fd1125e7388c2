package command

import (
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// A hook sees each request of a pipeline before the member does. It may change the request, or refuse it. With nil, it
// lets the request through.
type hook func(*ringdv1.PipelineRequest) *ringdv1.ErrorDetail

// relay stands between ringctl and the member that tests share. It injects faults, and gives one test bucket types of its
// own: it puts a prefix before their names in requests, and takes the prefix out of answers.
type relay struct {
	t       *testing.T
	member  *sharedMember
	prefix  string
	address string
	hook    atomic.Pointer[hook]
	// failsBatchGets refuses the batches of gets, which are no part of a pipeline.
	failsBatchGets atomic.Bool
	// seenWrites has the key and dot of each value that writes has seen.
	seenWrites map[string]bool
}

// setHook replaces the hook. Nil takes it away.
func (r *relay) setHook(h hook) { r.hook.Store(&h) }

// forward carries out any call, unary or not, at the member.
func (r *relay) forward(_ any, caller grpc.ServerStream) error {
	name, method, err := methodOf(caller)
	if err != nil {
		return err
	}
	if name == ringdv1.KV_BatchGet_FullMethodName && r.failsBatchGets.Load() {
		return status.Error(codes.InvalidArgument, "unreadable")
	}
	member, err := r.member.conn.NewStream(caller.Context(), &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, name)
	if err != nil {
		return err
	}
	var sending sync.Mutex
	answer := func(m proto.Message) error {
		sending.Lock()
		defer sending.Unlock()
		return caller.SendMsg(m)
	}
	go func() { // ends with the call, at the latest
		defer member.CloseSend()
		for {
			request := newMessage(method.Input())
			if caller.RecvMsg(request) != nil || r.pass(request, member, answer) != nil {
				return
			}
		}
	}()
	for {
		response := newMessage(method.Output())
		if err := member.RecvMsg(response); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return r.errorForCaller(err)
		}
		r.forCaller(response)
		if err := answer(response); err != nil {
			return err
		}
	}
}

// methodOf returns the name and the descriptor of the method that a stream calls.
func methodOf(caller grpc.ServerStream) (string, protoreflect.MethodDescriptor, error) {
	name, _ := grpc.MethodFromServerStream(caller)
	found, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(strings.ReplaceAll(name[1:], "/", ".")))
	if err != nil {
		return "", nil, err
	}
	return name, found.(protoreflect.MethodDescriptor), nil
}

func newMessage(d protoreflect.MessageDescriptor) proto.Message {
	t, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
	must(err)
	return t.New().Interface()
}

// pass sends a request on to the member. Of a pipeline's frame, it sends each request by itself as soon as the hook has
// seen it, or answers with the hook's refusal.
func (r *relay) pass(request proto.Message, member grpc.ClientStream, answer func(proto.Message) error) error {
	frame, ok := request.(*ringdv1.PipelineRequests)
	if !ok {
		return member.SendMsg(r.forMember(request))
	}
	for _, one := range frame.Requests {
		var refusal *ringdv1.ErrorDetail
		if h := r.hook.Load(); h != nil && *h != nil {
			refusal = (*h)(one)
		}
		var err error
		if refusal != nil {
			response := &ringdv1.PipelineResponse{Id: one.Id, Response: &ringdv1.PipelineResponse_Error{Error: refusal}}
			err = answer(&ringdv1.PipelineResponses{Responses: []*ringdv1.PipelineResponse{response}})
		} else {
			err = member.SendMsg(r.forMember(&ringdv1.PipelineRequests{Requests: []*ringdv1.PipelineRequest{one}}))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// forMember puts the prefix before the names of bucket types.
func (r *relay) forMember(request proto.Message) proto.Message {
	rewrite(request.ProtoReflect(), func(f protoreflect.FieldDescriptor, text string) string {
		if f.Name() == "bucket_type" || f.FullName() == "ringd.v1.BucketType.name" || f.FullName() == "ringd.v1.DescribeBucketTypeRequest.name" {
			return r.prefix + cmp.Or(text, "default")
		}
		return text
	})
	return request
}

// forCaller hides the prefix, the bucket types of other tests, and the member's own address.
func (r *relay) forCaller(response proto.Message) {
	if list, ok := response.(*ringdv1.ListBucketTypesResponse); ok {
		list.BucketTypes = slices.DeleteFunc(list.BucketTypes, func(t *ringdv1.BucketType) bool { return !strings.HasPrefix(t.Name, r.prefix) })
	}
	rewrite(response.ProtoReflect(), func(_ protoreflect.FieldDescriptor, text string) string {
		if text == r.member.conn.Target() {
			return r.address
		}
		return strings.ReplaceAll(text, r.prefix, "")
	})
}

func (r *relay) errorForCaller(err error) error {
	refusal := status.Convert(err)
	out := status.New(refusal.Code(), strings.ReplaceAll(refusal.Message(), r.prefix, ""))
	for _, detail := range refusal.Details() {
		if detail, ok := detail.(*ringdv1.ErrorDetail); ok {
			r.forCaller(detail)
			out, err = out.WithDetails(detail)
			must(err)
		}
	}
	return out.Err()
}

// rewrite replaces each single string in m, and in the messages below it. It skips optional strings that are not set.
func rewrite(m protoreflect.Message, change func(protoreflect.FieldDescriptor, string) string) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		switch f := fields.Get(i); {
		case f.IsMap(), f.HasPresence() && !m.Has(f):
		case f.Message() != nil && f.IsList():
			for list, j := m.Get(f).List(), 0; j < list.Len(); j++ {
				rewrite(list.Get(j).Message(), change)
			}
		case f.Message() != nil:
			rewrite(m.Get(f).Message(), change)
		case f.Kind() == protoreflect.StringKind && !f.IsList():
			m.Set(f, protoreflect.ValueOfString(change(f, m.Get(f).String())))
		}
	}
}
