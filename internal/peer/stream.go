package peer

import (
	"errors"
	"fmt"
	"io"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/peer/wire"
)

// stream carries encoded peerpb.Frames in both directions. It is a *directStream or a grpcStream.
// One goroutine may send while another receives.
type stream interface {
	// send sends the frame b[headerBytes:]. It may overwrite the bytes before the frame.
	send(b []byte) error
	// receive returns the next frame. The next call may overwrite a frame of up to socketBytes.
	receive() ([]byte, error)
	// close makes send and receive fail. It may be called more than once.
	close()
}

func sendHello(st stream, h *peerpb.Hello) error {
	b, err := proto.MarshalOptions{}.MarshalAppend(make([]byte, headerBytes), &peerpb.Frame{Hello: h})
	if err != nil {
		return err
	}
	return st.send(b)
}

// receiveHello reads the first frame, and returns the handshake message in it, or nil if there is
// none.
func receiveHello(st stream) (*peerpb.Hello, error) {
	b, err := st.receive()
	if err != nil {
		return nil, err
	}
	var frame peerpb.Frame
	if err := proto.Unmarshal(b, &frame); err != nil {
		return nil, fmt.Errorf("%w: %w", wire.ErrMalformed, err)
	}
	return frame.GetHello(), nil
}

// grpcStream is a call of Peer.Exchange. Frames pass through gRPC as the unknown fields of an empty
// message, so one codec serves both kinds of stream.
type grpcStream struct {
	call interface {
		SendMsg(any) error
		RecvMsg(any) error
	}
	conn *clientConn // nil on the server side, where the call ends when its handler returns
}

func (s grpcStream) send(b []byte) error {
	var frame emptypb.Empty
	frame.ProtoReflect().SetUnknown(b[headerBytes:])
	return s.call.SendMsg(&frame) // SendMsg copies the bytes before it returns
}

func (s grpcStream) receive() ([]byte, error) {
	var frame emptypb.Empty
	if err := s.call.RecvMsg(&frame); err != nil {
		return nil, fromStatus(err)
	}
	return frame.ProtoReflect().GetUnknown(), nil
}

func (s grpcStream) close() {
	if s.conn != nil {
		s.conn.Close()
	}
}

var errEnded = errors.New("the member ended the stream")

// fromStatus translates the error of a gRPC call. A refusal by the other side becomes an ErrRefused again.
func fromStatus(err error) error {
	if errors.Is(err, io.EOF) {
		return errEnded
	}
	st, ok := status.FromError(err)
	if !ok {
		return err
	}
	switch st.Code() {
	case codes.FailedPrecondition:
		return refusalFrom(st)
	case codes.Aborted:
		return &refusalError{reason: st.Message(), otherLog: true}
	case codes.Unauthenticated:
		return tlsError{fmt.Errorf("the other side says: %s", st.Message())}
	case codes.Unimplemented:
		return refuse("no member of ringd answers there: %s", st.Message())
	}
	return fmt.Errorf("%s (%v)", st.Message(), st.Code())
}

// status returns the gRPC status from which refusalFrom restores r.
func (r *refusalError) status() *status.Status {
	plain := status.New(codes.FailedPrecondition, r.reason)
	detailed, err := plain.WithDetails(&peerpb.Error{Lasting: !r.isTemporary})
	if err != nil {
		return plain
	}
	return detailed
}

func refusalFrom(st *status.Status) *refusalError {
	for _, detail := range st.Details() {
		if e, ok := detail.(*peerpb.Error); ok {
			return &refusalError{reason: st.Message(), isTemporary: !e.GetLasting()}
		}
	}
	// Only releases up to 0.6 send no details. They check the version of a hello first, so that is what they
	// have refused. Their own text has advice that no longer works.
	return refuseOldRelease("the member")
}

// toStatus translates an error to the gRPC status from which fromStatus restores it.
func toStatus(err error) error {
	var r *refusalError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &r) && r.otherLog:
		return status.Error(codes.Aborted, r.reason)
	case errors.As(err, &r):
		return r.status().Err()
	case errors.Is(err, ErrTLS):
		return status.Error(codes.Unauthenticated, err.Error())
	case errors.Is(err, wire.ErrMalformed):
		return status.Error(codes.InvalidArgument, err.Error())
	case errors.Is(err, errNotReading):
		return status.Error(codes.ResourceExhausted, err.Error())
	}
	return status.Error(codes.Unavailable, err.Error())
}
