package command

import (
	"context"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// emptyBackupOf returns the directory of a backup that has one bucket type, and no keys.
func emptyBackupOf(t *testing.T, bucketType string) string {
	dir := t.TempDir()
	h := backupfile.Header{ID: "1", Number: 1, BucketTypes: backupfile.BucketTypes{{Name: bucketType, N: 3}}}
	d, err := backupfile.OpenDir(dir)
	must(err)
	w, err := d.Begin(h)
	must(err)
	must(w.End(time.Time{}))
	_, err = d.Commit(h)
	must(err)
	d.Close()
	return dir
}

func TestOnlyARestoreExceedsTheBoundOnBucketTypes(t *testing.T) {
	full := grpc.ChainUnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		if r, ok := request.(*ringdv1.CreateBucketTypeRequest); ok && !r.Restored {
			return nil, fakecluster.Refusal(codes.FailedPrecondition, "the limit is reached")
		}
		return next(ctx, request)
	})
	s, dir := &session{t: t, cluster: fakecluster.New(t, 3, full), in: strings.NewReader("")}, emptyBackupOf(t, "saved")

	s.fails(exit.Precondition, "the limit is reached", "bucket-type", "create", "saved")
	s.ok("restore", dir)
	if types := s.ok("bucket-type", "list"); !strings.Contains(types, "saved") {
		t.Errorf("the bucket types are\n%s", types)
	}
}
