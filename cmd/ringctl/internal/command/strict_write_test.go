package command

import (
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

func TestContextOfAStrictKeyIsACondition(t *testing.T) {
	s := startReal(t)
	s.ok("bucket-type", "create", "locks", "--strict")
	const strict = "--bucket-type=locks"
	s.ok("put", "b", "k", "old", strict, "--context", "")
	stale := s.ok("get", "b", "k", strict, "--context-only")
	s.ok("put", "b", "k", "new", strict, "--context", stale)
	for _, seen := range []string{stale, ""} {
		s.fails(exit.Precondition, "precondition", "put", "b", "k", "lost", strict, "--context", seen)
		s.fails(exit.Precondition, "precondition", "put", "b", "k", "lost", strict, "--context", seen, "--keep-ttl")
		s.fails(exit.Precondition, "precondition", "delete", "b", "k", strict, "--context", seen)
	}
	if got := s.ok("get", "b", "k", strict); got != "new" {
		t.Errorf("the value is %q", got)
	}
	s.ok("put", "b", "k", "newest", strict)
	s.ok("delete", "b", "k", strict, "--context", s.ok("get", "b", "k", strict, "--context-only"))
	s.fails(exit.NotFound, "not found", "get", "b", "k", strict)
}

func TestOnlyAContextLooksUpTheType(t *testing.T) {
	var lookups atomic.Int32
	countLookups := func(server any, stream grpc.ServerStream, call *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		if call.FullMethod == ringdv1.Admin_DescribeBucketType_FullMethodName {
			lookups.Add(1)
		}
		return handle(server, stream)
	}
	s := startReal(t, grpc.StreamInterceptor(countLookups))
	s.ok("bucket-type", "create", "plain")
	const plain = "--bucket-type=plain"
	s.ok("put", "b", "k", "1")
	s.ok("put", "b", "k", "2", "--context", s.ok("get", "b", "k", "--context-only"))
	s.ok("put", "b", "k", "1", plain)
	if n := lookups.Load(); n != 0 {
		t.Errorf("%d lookups, want none", n)
	}
	s.ok("put", "b", "k", "3", plain, "--context", s.ok("get", "b", "k", plain, "--context-only"))
	if lookups.Load() == 0 {
		t.Error("the type was not looked up")
	}
}

func TestAdviceAfterAnUnknownOutcome(t *testing.T) {
	s := startReal(t)
	s.ok("bucket-type", "create", "locks", "--strict")
	s.ok("put", "b", "k", "old", "--bucket-type=locks")
	s.member.setHook(func(r *ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
		if r.GetGet() != nil { // delete reads the key first
			return nil
		}
		return fakecluster.Refuse(codes.DeadlineExceeded, "lost")
	})
	s.fails(exit.Unknown, "read the key to find out", "put", "b", "k", "v")
	s.fails(exit.Unknown, "see whether the old value is gone", "delete", "b", "k", "--bucket-type=locks")
	code, _, errOut := s.run("put", "b", "k", "v", "--bucket-type=locks")
	if code != exit.Unknown || !strings.Contains(errOut, "read the key and see whether the value is your own") || strings.Contains(errOut, "--timeout") {
		t.Errorf("exit code %d: %s", code, errOut)
	}
}
