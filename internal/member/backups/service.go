package backups

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/internal/feature/bulk/extsort"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Config holds the settings and dependencies of a Service.
type Config struct {
	// Vault configures the backup storage. Its Location is empty if this member makes no backups.
	Vault vault.Config
	// Skipped names the bucket types that backups leave out. They need not exist.
	Skipped []string
	Self    ring.MemberID
	Node    *cluster.Node
	// Serves returns an error unless the member is accepting requests.
	Serves func() error
	// Vnodes returns access to the member's vnodes. It is called only while the member serves.
	Vnodes func() Vnodes
	// StoreBytes returns the size of the member's store on disk.
	StoreBytes func() int64
	// Scratch is where a run keeps what transactions change meanwhile, if that does not fit into memory.
	Scratch extsort.Space
	// Core turns stored objects into records.
	Core *request.Core
	// Call calls Service.HandleCall at a member, which may be this one.
	Call   func(ctx context.Context, to ring.MemberID, kind string, body []byte) ([]byte, error)
	Logger *slog.Logger
}

// Vnodes is the part of maintenance.Runner that backups use.
type Vnodes interface {
	CatchUp(ctx context.Context, p ring.PartitionID, bucketTypes []string) (incarnation uint64, _ error)
	VerifyRecords(ctx context.Context, p ring.PartitionID) error
	AskOwn(ctx context.Context, p ring.PartitionID, m replica.Message) (replica.Message, error)
	AwaitHints(ctx context.Context) (left int64, _ error)
	AwaitBudget(ctx context.Context, bytes int)
}

// Service is one member's part in the backups of its cluster. It serves ringd.v1.Backups, and is
// safe for concurrent use.
type Service struct {
	ringdv1.UnimplementedBackupsServer
	config Config
	began  time.Time
	// working is a semaphore that is held while the member runs a task.
	working chan struct{}

	mu struct {
		sync.Mutex
		schedule schedule
		// claimError says why the member could not claim the run that is due.
		claimError string
	}
}

// New returns a service. It makes no backups until Run is called.
func New(config Config) *Service {
	return &Service{config: config, began: clock.Now(), working: make(chan struct{}, 1)}
}

func (s *Service) hasVault() bool { return s.config.Vault.Location != "" }

// currentSchedule updates the schedule with the current cluster state and time, and returns a copy of it.
func (s *Service) currentSchedule() schedule {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.schedule.observe(s.config.Node.State(), clockTimes{time.Since(s.began), clock.Wall()})
	return s.mu.schedule
}

// Status returns the status of the scheduled backups, or nil if this member has no backup location
// and no run was ever claimed. Call it about once a second while the member serves, so that the
// service notices new backups promptly.
func (s *Service) Status() *ringdv1.BackupStatus {
	now := s.currentSchedule()
	b := now.clusterState.Backups
	if b.Run == 0 && !s.hasVault() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	out := &ringdv1.BackupStatus{
		Last:       backupTo(b.Last),
		AgeSeconds: now.age().Seconds(),
		Every:      durationpb.New(now.clusterState.Settings.BackupEvery),
		Runs:       b.Run,
		Failures:   uint32(b.Failures),
		Error:      cmp.Or(s.mu.claimError, b.Error),
		PruneError: b.PruneError,
		Problem:    b.Problem,
	}
	if !b.Runner.IsZero() {
		out.Runner = now.clusterState.NameOf(b.Runner)
	}
	return out
}

func backupTo(b state.Backup) *ringdv1.VerifiedBackup {
	if b.Run == 0 {
		return nil
	}
	return &ringdv1.VerifiedBackup{
		Run:       b.Run,
		Number:    uint32(b.Number),
		Kind:      b.Kind,
		Started:   timestamppb.New(b.Started),
		Ended:     timestamppb.New(b.Ended),
		SizeBytes: uint64(b.Bytes),
		Place:     b.Place,
	}
}

// AskForBackup implements ringdv1.BackupsServer.
func (s *Service) AskForBackup(
	ctx context.Context, r *ringdv1.AskForBackupRequest,
) (*ringdv1.AskForBackupResponse, error) {
	if err := s.config.Serves(); err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	ctx, cancel := context.WithTimeout(ctx, changeWithin)
	defer cancel()
	out := new(ringdv1.AskForBackupResponse)
	err := s.config.Node.Change(ctx, func(clusterState *state.State) (state.Command, error) {
		if clusterState.Backups.Run == 0 && !s.hasVault() {
			return state.Command{}, replica.Errorf(replica.KindPrecondition,
				"no backup location is configured: start the members with --backup-to")
		}
		out.Run = clusterState.Backups.Run + 1
		ask := state.AskBackup{Run: out.Run, Accept: r.GetAccept()}
		return state.Command{AskBackup: &ask}, clusterState.CheckOwners()
	})
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	return out, nil
}
