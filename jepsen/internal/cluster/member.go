package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/jepsen/internal/hosts"
	"github.com/ringd/ringd/jepsen/internal/workload"
)

const (
	// startWithin limits how long a started member may take to serve.
	startWithin = 60 * time.Second
	// port is the port of gRPC. Each member has an address of its own, so it keeps its port when it is
	// restarted, even if all members are restarted. The port is below those that the system assigns.
	port = 7600
)

// Member is a ringd process, its directory and, with a network, its host. Several goroutines may use
// it. Faults start and end it by the methods of Member, which know whether an end was expected.
type Member struct {
	process.Process
	Host *hosts.Host // nil on loopback; Process.Host is the member's address in either case

	c   *Cluster
	log *os.File

	// lifecycleMu is held while the process is started or ended, which may take long. It is locked before mu.
	lifecycleMu sync.Mutex
	mu          struct {
		sync.Mutex
		starts  int
		last    *incarnation
		claimed bool // a fault has claimed the member
		leaving bool // it may end by itself, also after another fault has restarted it
		gone    bool // the member is being removed from the cluster, or has been
		conn    *grpc.ClientConn
		at      string // the address of conn, where the member served last
	}
}

// incarnation is the state of one incarnation of the member's process.
type incarnation struct {
	// ending is set if the process is expected to end.
	ending bool
}

// Start starts the member with additional arguments, and returns once it serves. The error is an
// [process.ErrEnded] if the process ended before that.
func (m *Member) Start(ctx context.Context, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	m.lifecycleMu.Lock()
	defer m.lifecycleMu.Unlock()
	m.mu.Lock()
	m.mu.starts++
	n := m.mu.starts
	s := &incarnation{ending: true} // until it serves, this function reports its end
	m.mu.last = s
	m.mu.Unlock()

	if n > 1 && len(args) == 0 {
		args = m.c.JoinArgs(m)
	}
	fmt.Fprintf(m.log, "--- start %d at %v\n", n, m.c.config.Since().Round(time.Millisecond))
	if err := m.Begin(args...); err != nil {
		return err
	}
	if err := m.Serving(ctx); err != nil {
		m.Process.Kill()
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s.ending = m.mu.leaving
	go m.watch(s, m.Done())
	return m.dialLocked(m.At.GRPC)
}

// watch records the end of a process that was not expected to end.
func (m *Member) watch(s *incarnation, done <-chan struct{}) {
	<-done
	m.mu.Lock()
	defer m.mu.Unlock()
	if s.ending {
		return
	}
	m.c.noteDeath(fmt.Sprintf("%s ended by itself at %v: %v",
		m.Name, m.c.config.Since().Round(time.Millisecond), process.ExitReason(m.Err())))
}

func (m *Member) dialLocked(at string) error {
	if m.mu.at == at {
		return nil
	}
	conn, err := grpc.NewClient(at, grpc.WithTransportCredentials(insecure.NewCredentials()),
		// By default the window of a stream grows, and gRPC would take all answers for a reader that pauses.
		grpc.WithStaticStreamWindowSize(256<<10), grpc.WithStaticConnWindowSize(16<<20),
		// Members that were restarted are asked again soon.
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{
				BaseDelay:  50 * time.Millisecond,
				Multiplier: 1.5,
				Jitter:     0.2,
				MaxDelay:   time.Second,
			},
			MinConnectTimeout: time.Second,
		}))
	if err != nil {
		return err
	}
	if m.mu.conn != nil {
		_ = m.mu.conn.Close()
	}
	m.mu.conn = conn
	m.mu.at = at
	return nil
}

// Kill ends the process like kill -9. It does nothing if the process isn't running.
func (m *Member) Kill() {
	m.lifecycleMu.Lock()
	defer m.lifecycleMu.Unlock()
	m.MayEnd()
	m.Process.Kill()
}

// Stop ends the process cleanly. It returns an error if that failed.
func (m *Member) Stop() error {
	m.lifecycleMu.Lock()
	defer m.lifecycleMu.Unlock()
	m.MayEnd()
	return m.Process.Stop(process.StopWithin)
}

// MayEnd marks the current process as one that may end by itself.
func (m *Member) MayEnd() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.last != nil {
		m.mu.last.ending = true
	}
}

// Leaving marks the member as one that is leaving the cluster. It may end by itself, also after
// another fault has restarted it.
func (m *Member) Leaving() {
	m.MayEnd()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.leaving = true
}

// Gone marks the member as removed from the cluster. It may end by itself. While it runs, clients
// still ask it.
func (m *Member) Gone() {
	m.MayEnd()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.gone = true
}

// Return undoes Gone, for a cluster that was put back to a time at which it had the member.
func (m *Member) Return() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.gone = false
}

// Move gives a stopped member on loopback another address, counted as Config.FirstAddress is.
func (m *Member) Move(address int) { m.Process.Host = loopback(address) }

// Admin returns the client of the member's Admin service. The member must have served once.
func (m *Member) Admin() ringdv1.AdminClient { return ringdv1.NewAdminClient(m.Conn()) }

// Conn returns the connection to the member, which must have served once.
func (m *Member) Conn() *grpc.ClientConn {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.conn
}

// client returns the member as clients reach it, or false if it never served.
func (m *Member) client() (workload.Member, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.conn == nil {
		return workload.Member{}, false
	}
	return workload.Member{
		Name:         m.Name,
		Addr:         m.mu.at,
		HTTPAddr:     m.HTTPAddr(),
		RedisAddr:    m.RedisAddr(),
		KV:           ringdv1.NewKVClient(m.mu.conn),
		DataTypes:    ringdv1.NewDataTypesClient(m.mu.conn),
		Admin:        ringdv1.NewAdminClient(m.mu.conn),
		Ranges:       ringdv1.NewRangesClient(m.mu.conn),
		Indexes:      ringdv1.NewIndexesClient(m.mu.conn),
		Topics:       ringdv1.NewTopicsClient(m.mu.conn),
		Transactions: ringdv1.NewTransactionsClient(m.mu.conn),
	}, true
}

// Log returns the output of all of the member's processes.
func (m *Member) Log() ([]byte, error) { return os.ReadFile(m.log.Name()) }

// LastMessage returns the error with which ringd has exited, or else the last line of its log.
func (m *Member) LastMessage() string {
	raw, err := m.Log()
	if err != nil {
		return err.Error()
	}
	log := strings.TrimSpace(string(raw))
	at := strings.LastIndex(log, "\nringd: ")
	if at < strings.LastIndex(log, "--- start ") {
		at = strings.LastIndex(log, "\n")
	}
	return log[at+1:]
}

// Addr returns the address of the member's gRPC port.
func (m *Member) Addr() string { return net.JoinHostPort(m.Process.Host, strconv.Itoa(port)) }

// HTTPAddr returns the address of the member's HTTP port.
func (m *Member) HTTPAddr() string { return net.JoinHostPort(m.Process.Host, strconv.Itoa(port+2)) }

// RedisAddr returns the address that is kept for the member's Redis port.
func (m *Member) RedisAddr() string { return net.JoinHostPort(m.Process.Host, strconv.Itoa(port+3)) }

// Copy copies the data directory of a member that isn't running.
func (m *Member) Copy(to string) error {
	if m.Running() {
		return fmt.Errorf("%s runs: only the directory of a stopped member can be copied", m.Name)
	}
	return os.CopyFS(to, os.DirFS(m.Dir))
}

// Snapshot makes a crash-consistent copy of a running member's data directory. It pauses the member meanwhile.
func (m *Member) Snapshot(to string) error {
	if err := m.Pause(); err != nil {
		return err
	}
	return errors.Join(os.CopyFS(to, os.DirFS(m.Dir)), m.Resume())
}

// Replace replaces the content of the data directory by that of from, and saves the old content in
// aside. The member must not run. The directory itself stays, because something may be mounted on it.
func (m *Member) Replace(from, aside string) error {
	if m.Running() {
		return fmt.Errorf("%s runs: only the directory of a stopped member can be replaced", m.Name)
	}
	if aside != "" {
		if err := os.CopyFS(aside, os.DirFS(m.Dir)); err != nil {
			return err
		}
	}
	if err := emptyDir(m.Dir); err != nil {
		return err
	}
	if from == "" {
		return nil
	}
	if err := os.CopyFS(m.Dir, os.DirFS(from)); err != nil {
		return err
	}
	return m.syncDir()
}

// Wipe removes the content of the data directory, or of one part of it. The member must not run.
func (m *Member) Wipe(part string) error {
	if m.Running() {
		return fmt.Errorf("%s runs: only the directory of a stopped member can be wiped", m.Name)
	}
	if err := emptyDir(filepath.Join(m.Dir, part)); err != nil {
		return err
	}
	return m.syncDir()
}

// syncDir makes everything in the data directory durable. Otherwise a later power failure could
// undo a part of what the harness itself has changed there, and leave files that no ringd has
// written.
func (m *Member) syncDir() error {
	return filepath.WalkDir(m.Dir, func(path string, _ os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
}

func emptyDir(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := os.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	return nil
}
