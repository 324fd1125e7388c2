package stores

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/load"
	"github.com/ringd/ringd/internal/testing/process"
)

// RingdConfig configures a cluster of ringd.
type RingdConfig struct {
	Program    string // path of ringd
	Host       string // where members without a zone listen; empty is 127.0.0.1
	Members    int
	Partitions int    // 0 is ringd's default
	Zones      int    // over how many zones the members are spread in turn; 0 names none
	Memory     string // as --memory takes it; empty is ringd's default
	ClientsMax int    // as --clients-max takes it; 0 is ringd's default
	TLS        bool   // whether members and clients use TLS; clients log in with a certificate
	Redis      bool   // whether members serve Redis' clients and Sentinel's protocol
	Clients    int    // how many clients share the calls of a store that Open returns; 0 is one
	FirstOwner bool   // whether clients send each call to the first owner of its key, and prefer no member

	StartWithin time.Duration // limits the start of the cluster; 0 is about a minute

	Wrap []string // a command that gets Program as its last argument
}

func (c RingdConfig) startLimit() time.Duration {
	return cmp.Or(c.StartWithin, startWithin+time.Duration(c.Members)*time.Second)
}

// setup describes the cluster and its clients to readers of the results.
func (c RingdConfig) setup() string {
	text := fmt.Sprintf("ringd, %d members, defaults: n=3, r=w=2, each acknowledgement after an fsync; "+
		"a bucket type with last_write_wins, as that is what the others do", c.Members)
	if c.Memory != "" {
		text += "; --memory " + c.Memory
	}
	if c.TLS {
		text += "; TLS"
	}
	if c.Clients > 1 {
		text += fmt.Sprintf("; %d clients share the calls", c.Clients)
	}
	return text
}

// Ringd returns ringd as a store.
func Ringd(config RingdConfig) Kind {
	return Kind{
		Name:  "ringd",
		Setup: config.setup(),
		Missing: func() error {
			if _, err := os.Stat(config.Program); err != nil {
				return fmt.Errorf("--ringd: %w: build it with make build", err)
			}
			return nil
		},
		Start: func(ctx context.Context, dir string) (Cluster, error) { return StartRingd(ctx, dir, config) },
	}
}

// RingdCluster is a running cluster of ringd.
type RingdCluster struct {
	Members []*process.Process
	Client  *client.Client

	dir          string
	config       RingdConfig
	args         []string // of every member
	clientConfig client.Config
	further      []*client.Client // additional clients, which share the load of Open's stores with Client
	logs         []*os.File       // stay open, because a member that is started again writes to the same file
}

// lastWriteWins is the bucket type that Open uses.
const lastWriteWins = "lww"

// StartRingd starts members with their data in dir, and assigns the partitions.
func StartRingd(ctx context.Context, dir string, config RingdConfig) (*RingdCluster, error) {
	ctx, cancel := context.WithTimeout(ctx, config.startLimit())
	defer cancel()
	c := &RingdCluster{}
	if err := c.start(ctx, dir, config); err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("ringd (its logs are in %s): %w", dir, err)
	}
	return c, nil
}

// configure sets what all members and clients share.
func (c *RingdCluster) configure(dir string, config RingdConfig) error {
	c.clientConfig = client.DefaultConfig()
	c.clientConfig.FirstOwner = config.FirstOwner
	args := []string{"--log-level", "warn"}
	if config.Memory != "" {
		args = append(args, "--memory", config.Memory)
	}
	if config.ClientsMax > 0 {
		args = append(args, "--clients-max", strconv.Itoa(config.ClientsMax))
	}
	if config.Redis {
		args = append(args, "--redis", local(0), "--redis-sentinel", local(0))
	}
	if config.TLS {
		memberDir, adminDir, err := issueCertificates(dir)
		if err != nil {
			return err
		}
		args, c.clientConfig.TLSDir = append(args, "--tls-dir", memberDir), adminDir
	}
	c.dir = dir
	c.config = config
	c.args = args
	return nil
}

func (c *RingdCluster) start(ctx context.Context, dir string, config RingdConfig) error {
	if err := c.configure(dir, config); err != nil {
		return err
	}
	if err := c.Add(ctx, config.Members); err != nil {
		return err
	}
	// With TLS, a member refuses the login until it knows the cluster's users.
	err := Wait(ctx, func(ctx context.Context) (err error) {
		c.Client, err = c.dial(ctx)
		return err
	})
	if err != nil {
		return err
	}
	yes := true
	_, err = c.Client.Admin().CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{
		BucketType: &ringdv1.BucketType{Name: lastWriteWins, LastWriteWins: &yes},
	})
	if err != nil {
		return err
	}
	if err := Wait(ctx, c.commit); err != nil {
		return err
	}
	// The first client has a ring without owners, and would send its first calls to random members.
	if err := c.Reconnect(ctx); err != nil {
		return err
	}
	for range config.Clients - 1 {
		one, err := c.dial(ctx)
		if err != nil {
			return err
		}
		c.further = append(c.further, one)
	}
	store, err := c.Open(ctx, "ready")
	if err != nil {
		return err
	}
	return Wait(ctx, func(ctx context.Context) error { return store.Put(ctx, "0", nil) })
}

// addresses returns the addresses at which the members serve clients.
func (c *RingdCluster) addresses() []string {
	var all []string
	for _, m := range c.Members {
		all = append(all, m.At.GRPC)
	}
	return all
}

// commit assigns the partitions. It returns nil once all members serve them.
func (c *RingdCluster) commit(ctx context.Context) error {
	status, err := c.Client.Admin().Status(ctx, &ringdv1.StatusRequest{})
	switch {
	case err != nil:
		return err
	case len(status.Members) < len(c.Members):
		return fmt.Errorf("%d of %d members have joined", len(status.Members), len(c.Members))
	case !status.HasOwners:
		if _, err := c.Client.Admin().Commit(ctx, &ringdv1.CommitRequest{Epoch: status.Epoch}); err != nil {
			return err
		}
		return errors.New("waiting for members to serve: the ring was only just committed")
	}
	for _, m := range status.Members {
		if m.Liveness != ringdv1.Member_ALIVE {
			return fmt.Errorf("member %s is not up yet", m.Name)
		}
	}
	return nil
}

// Pids implements Cluster.
func (c *RingdCluster) Pids() []int {
	var pids []int
	for _, m := range c.Members {
		pids = append(pids, m.Pid())
	}
	return pids
}

// Bucket returns a bucket in which the last write wins.
func (c *RingdCluster) Bucket(name string) *client.Bucket {
	return c.Client.BucketType(lastWriteWins).Bucket(name)
}

// Open implements Cluster.
func (c *RingdCluster) Open(_ context.Context, space string) (load.Store, error) {
	first := Bucket{c.Bucket(space)}
	if len(c.further) == 0 {
		return first, nil
	}
	shared := &sharedBucket{Bucket: first, all: []Bucket{first}}
	for _, one := range c.further {
		shared.all = append(shared.all, Bucket{one.BucketType(lastWriteWins).Bucket(space)})
	}
	return shared, nil
}

// Close implements Cluster.
func (c *RingdCluster) Close() error {
	if c.Client != nil {
		_ = c.Client.Close()
	}
	for _, one := range c.further {
		_ = one.Close()
	}
	Kill(c.Members...)
	for _, log := range c.logs {
		_ = log.Close()
	}
	return nil
}

// Bucket is a bucket of ringd as a store with batches. Its puts have no context, so they add siblings
// unless the last write wins.
type Bucket struct{ *client.Bucket }

// Get implements load.Store.
func (b Bucket) Get(ctx context.Context, key string) ([]byte, error) {
	return value(b.Bucket.Get(ctx, key))
}

func value(o client.Object, err error) ([]byte, error) {
	if errors.Is(err, client.ErrNotFound) {
		return nil, load.ErrMissing
	}
	if err != nil {
		return nil, err
	}
	return o.Siblings[0].Value, nil
}

// Put implements load.Store.
func (b Bucket) Put(ctx context.Context, key string, value []byte) error {
	_, err := b.Bucket.Put(ctx, key, value)
	return err
}

// Update implements load.Store.
func (b Bucket) Update(ctx context.Context, key string, next []byte) ([]byte, error) {
	o, err := b.Bucket.Get(ctx, key)
	read, err := value(o, err)
	if err != nil {
		return nil, err
	}
	_, err = b.Bucket.Put(ctx, key, next, client.Replaces(o.Context))
	return read, err
}

// Delete implements load.Store.
func (b Bucket) Delete(ctx context.Context, key string) error {
	_, err := b.Bucket.Delete(ctx, key)
	return err
}

// GetBatch implements load.BatchStore.
func (b Bucket) GetBatch(ctx context.Context, keys []string) ([][]byte, []error) {
	values, errs := make([][]byte, len(keys)), make([]error, len(keys))
	for i, r := range b.Bucket.BatchGet(ctx, keys) {
		values[i], errs[i] = value(r.Object, r.Err)
	}
	return values, errs
}

// PutBatch implements load.BatchStore.
func (b Bucket) PutBatch(ctx context.Context, keys []string, values [][]byte) []error {
	items, errs := make([]client.PutItem, len(keys)), make([]error, len(keys))
	for i, key := range keys {
		items[i] = client.PutItem{Key: key, Value: values[i]}
	}
	for i, r := range b.Bucket.BatchPut(ctx, items) {
		errs[i] = r.Err
	}
	return errs
}

// Failure implements load.Store.
func (b Bucket) Failure(err error) load.Failure {
	var failed *client.Error
	if !errors.As(err, &failed) {
		return load.Failure{Code: fmt.Sprintf("%.60s", err), Unknown: true}
	}
	return load.Failure{Code: failed.Code.String(), Unknown: failed.MaybeApplied}
}

// Profile takes a CPU profile of every member during d, and writes it to dir.
func (c *RingdCluster) Profile(ctx context.Context, dir, name string, d time.Duration) error {
	taken := make(chan error, len(c.Members))
	for _, m := range c.Members {
		go func() {
			at := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", m.At.HTTP, max(1, int(d.Seconds())))
			taken <- download(ctx, at, filepath.Join(dir, name+"-"+m.Name+".prof"))
		}()
	}
	var all error
	for range c.Members {
		all = errors.Join(all, <-taken)
	}
	return all
}

func download(ctx context.Context, from, to string) error {
	ask, err := http.NewRequestWithContext(ctx, http.MethodGet, from, nil)
	if err != nil {
		return err
	}
	r, err := http.DefaultClient.Do(ask)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", from, r.Status)
	}
	file, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, r.Body)
	return errors.Join(err, file.Close())
}
