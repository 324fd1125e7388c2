package grpc

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request"
)

// pipelinedRequest is a request that arrived on a stream. It implements request.Receiver.
type pipelinedRequest struct {
	*pipeline
	id          uint64
	answerField protoreflect.FieldDescriptor // the response's oneof field; nil for gets and puts (see unwrap)

	// The response and its oneof wrappers for gets and puts are stored inline to save allocations.
	response ringdv1.PipelineResponse
	get      ringdv1.PipelineResponse_Get
	put      ringdv1.PipelineResponse_Put
}

// Ready implements request.Receiver.
func (r *pipelinedRequest) Ready() error {
	if r.waiting.Load() > waitingBytesMax/2 { // leave the other half for reads that are already running
		r.core.CountSlowReader()
		return errSlowReader
	}
	return nil
}

// envelopeBytes is the approximate overhead of wrapping a response in a PipelineResponse.
const envelopeBytes = 16

// Done implements request.Receiver.
func (r *pipelinedRequest) Done(o request.Outcome) {
	if o.Err != nil {
		r.end(r.refusal(r.id, o.Err))
		return
	}
	out := queuedResponse{r.wrap(o.Answer), int64(o.Bytes) + envelopeBytes}
	if waiting := r.waiting.Add(out.bytes); o.IsRead && waiting > waitingBytesMax {
		r.waiting.Add(-out.bytes)
		r.core.CountSlowReader()
		out = r.refusal(r.id, errSlowReader)
	}
	r.end(out)
}

// end puts the answer into the outbox. It does not block.
func (r *pipelinedRequest) end(out queuedResponse) {
	if r.answers.offer(out) {
		r.leave()
		return
	}
	// The outbox is full because the client is not reading. This goroutine can't leak: Pipeline waits
	// until every request has called r.leave.
	go func() {
		r.answers.put(out)
		r.leave()
	}()
}

// These describe the oneofs of PipelineRequest and PipelineResponse. A request's response goes into
// the field with the same name.
var (
	requestKinds  = new(ringdv1.PipelineRequest).ProtoReflect().Descriptor().Oneofs().ByName("request")
	responseKinds = new(ringdv1.PipelineResponse).ProtoReflect().Descriptor().Oneofs().ByName("response")
)

// unwrap returns the request inside r, and the PipelineResponse field for its response. The field
// is nil for gets and puts, which avoid reflection because they are so frequent. If this member
// does not know the kind of request, the message is nil, which request.Core refuses.
func unwrap(r *ringdv1.PipelineRequest) (_ proto.Message, answerField protoreflect.FieldDescriptor) {
	switch q := r.Request.(type) {
	case nil:
		return nil, nil
	case *ringdv1.PipelineRequest_Get:
		return q.Get, nil
	case *ringdv1.PipelineRequest_Put:
		return q.Put, nil
	}
	kind := r.ProtoReflect().WhichOneof(requestKinds)
	return r.ProtoReflect().Get(kind).Message().Interface(), responseKinds.Fields().ByName(kind.Name())
}

// wrap returns a PipelineResponse that holds r's id and the given answer.
func (r *pipelinedRequest) wrap(answer proto.Message) *ringdv1.PipelineResponse {
	out := &r.response
	out.Id = r.id
	if r.answerField != nil {
		out.ProtoReflect().Set(r.answerField, protoreflect.ValueOfMessage(answer.ProtoReflect()))
	} else if got, ok := answer.(*ringdv1.GetResponse); ok {
		out.Response = &r.get
		r.get.Get = got
	} else {
		out.Response = &r.put
		r.put.Put = answer.(*ringdv1.PutResponse)
	}
	return out
}
