package vault

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"uuid"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/objects"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/testing/fakecluster"
	"github.com/ringd/ringd/internal/testing/leaktest"
	"github.com/ringd/ringd/internal/testing/s3test"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const (
	partitions = 4
	day        = 24 * time.Hour
)

// world is a cluster with one large record in each partition, and a marked vault. A full backup has three parts.
type world struct {
	*Vault
	t       *testing.T
	s3      *s3test.Server
	config  Config
	cluster string
	job     Job
	ahead   time.Duration // of the runner's clock
	notes   string
	// had are the values at the time of each backup, by its name.
	had map[string]map[uint32]string

	mu struct {
		sync.Mutex
		values map[uint32]string
	}
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, s3: s3test.Start(t), cluster: uuid.New().String(), had: make(map[string]map[uint32]string)}
	w.config = Config{Location: w.s3.URL(s3test.Bucket, "v"), KeyFile: filepath.Join(t.TempDir(), "key"), Credentials: objects.Credentials{File: w.s3.CredentialsFile}}
	w.addKey()
	w.mu.values = make(map[uint32]string)
	w.write(0, 1, 2, 3)
	w.job = Job{
		Cluster: records.BulkClient{Client: fakecluster.DialScripted(t, w.serve), Workers: 1},
		Header: func(context.Context) (backupfile.Header, error) {
			return backupfile.Header{ID: rand.Text(), Cluster: w.cluster, Partitions: partitions, BucketTypes: []*ringdv1.BucketType{{Name: "default"}}, Accounts: []byte("HUSH")}, nil
		},
		Now:  func() time.Time { return time.Now().Add(w.ahead) },
		Note: func(text string) { w.notes += text },
	}
	return w
}

// open opens the vault with the key file as it is now.
func (w *world) open() {
	v, err := Open(w.config)
	check(w.t, err)
	w.t.Cleanup(v.Close)
	w.Vault, v.partBytes = v, 2000
}

func (w *world) addKey() {
	check(w.t, AddKey(w.config.KeyFile))
	w.open()
	_, err := w.Mark(w.t.Context())
	check(w.t, err)
}

func (w *world) write(to ...uint32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range to {
		value := make([]byte, w.partBytes/2)
		rand.Read(value)
		w.mu.values[p] = string(value)
	}
}

func (w *world) serve(_ context.Context, request any) (any, error) {
	r, ok := request.(*ringdv1.ScanRequest)
	if !ok {
		return nil, nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return &ringdv1.ScanResponse{Records: []*ringdv1.Record{{
		Key: &ringdv1.Key{BucketType: r.BucketType, Key: []byte("HUSH")}, Partition: r.Partition, Siblings: []*ringdv1.Sibling{{Value: []byte(w.mu.values[r.Partition])}},
	}}}, nil
}

// enlarge makes records so large that each has a frame and a checkpoint of its own. A full backup still has three parts.
func (w *world) enlarge() *world {
	w.partBytes = 512 << 10
	w.write(0, 1, 2, 3)
	return w
}

// pass lets time pass on both clocks.
func (w *world) pass(d time.Duration) {
	w.ahead += d
	w.s3.Advance(d)
}

func (w *world) try() (*Manifest, error) {
	m, err := w.Make(w.t.Context(), w.job)
	if err == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.had[m.Name] = maps.Clone(w.mu.values)
	}
	return m, err
}

// backUp makes a backup, which has to be of the given kind.
func (w *world) backUp(kind string) *Manifest {
	w.t.Helper()
	m, err := w.try()
	if check(w.t, err); m.Kind() != kind {
		w.t.Fatalf("backup %d is %s, after %q", m.Number(), m.Kind(), w.notes)
	}
	return m
}

// refuseFrom has the store refuse the nth request that matches, and all later ones that do. It reports whether it has.
func (w *world) refuseFrom(n int32, matches func(*http.Request) bool) (refused func() bool) {
	var seen atomic.Int32
	w.s3.Intercept(func(out http.ResponseWriter, r *http.Request) bool {
		if !matches(r) || seen.Add(1) < n {
			return false
		}
		s3test.Refuse(out, http.StatusConflict, "OperationAborted")
		return true
	})
	return func() bool { w.s3.Intercept(nil); return seen.Load() >= n }
}

func storesAPart(r *http.Request) bool {
	return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".age")
}

func (w *world) ownBackups() *ClusterBackups {
	s, err := w.clusterBackups(w.t.Context(), w.cluster)
	check(w.t, err)
	return s
}

func valuesOf(t *testing.T, s *ClusterBackups, m *Manifest) map[uint32]string {
	t.Helper()
	chain, err := s.Chain(t.Context(), m, nil)
	check(t, err)
	merged, err := chain.WithoutReplaced().Merge()
	check(t, err)
	values := make(map[uint32]string)
	for {
		r, err := merged.Next()
		if check(t, err); r == nil {
			return values
		}
		values[r.Partition] = string(r.Siblings[0].Value)
	}
}

// verified returns the numbers of the backups, with "!" after those that can't be restored. It checks the values of the others.
func (w *world) verified() string {
	w.t.Helper()
	s := w.ownBackups()
	backups, faults, err := s.Verify(w.t.Context(), nil)
	check(w.t, err)
	var all []string
	for _, m := range backups {
		if want, known := w.had[m.Name]; known && !maps.Equal(valuesOf(w.t, s, m), want) {
			w.t.Errorf("backup %d has wrong values", m.Number())
		}
		all = append(all, fmt.Sprintf("%2d", m.Number()))
	}
	for _, f := range faults {
		all = append(all, fmt.Sprintf("%2d!", f.Number))
	}
	slices.Sort(all)
	return strings.Join(strings.Fields(strings.Join(all, " ")), " ")
}

func (w *world) expect(want string) {
	w.t.Helper()
	if got := w.verified(); got != want {
		w.t.Errorf("the backups are %q, want %q", got, want)
	}
}
