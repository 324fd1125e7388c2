package imports

import "slices"

// A row says what the packages of one folder may import. Their tests may also import testOutside and testWithin.
type row struct {
	// folder is a path from the module's root. With "/..." at its end, it includes the subfolders. If several rows match
	// a folder, the row with the longest path counts.
	folder string
	// why is the reason for the rule.
	why string
	// within are the allowed folders of this module, in the same form as folder, or all.
	within []string
	// outside are the allowed import paths of other modules, including their subpackages, or all.
	outside []string
	// std are the packages of the standard library that are banned.
	std []ban
	// tests are further folders, and paths of other modules, that its tests may import.
	tests []string
	// clock says that the folder must read the time from internal/base/clock, not from time.Now.
	clock bool
	// pure says that the folder must have no go or select statement, and none of bannedUses.
	pure bool
}

// all, in row.within or row.outside, bans nothing.
const all = "..."

// Import paths of other modules, named by what they are for here.
const (
	argon2      = "golang.org/x/crypto/argon2"
	btree       = "github.com/google/btree"
	age         = "filippo.io/age"
	minio       = "github.com/minio/minio-go/v7"
	cobra       = "github.com/spf13/cobra"
	goSystemd   = "github.com/coreos/go-systemd/v22"
	logr        = "github.com/go-logr/logr"
	consistent  = "github.com/buraksezer/consistent"
	datadriven  = "github.com/cockroachdb/datadriven"
	flate       = "github.com/klauspost/compress/flate"
	flock       = "github.com/gofrs/flock"
	gjson       = "github.com/tidwall/gjson"
	goFuse      = "github.com/hanwen/go-fuse/v2"
	goldmark    = "github.com/yuin/goldmark"
	gopherLua   = "github.com/yuin/gopher-lua"
	goPretty    = "github.com/jedib0t/go-pretty/v6"
	grpc        = "google.golang.org/grpc"
	gzip        = "github.com/klauspost/compress/gzip"
	hyperloglog = "github.com/axiomhq/hyperloglog"
	hclog       = "github.com/hashicorp/go-hclog" // the logger in raft's configuration
	hdr         = "github.com/HdrHistogram/hdrhistogram-go"
	lru         = "github.com/hashicorp/golang-lru/v2"
	memlimit    = "github.com/KimMachineGun/automemlimit/memlimit"
	memberlist  = "github.com/hashicorp/memberlist"
	mpb         = "github.com/vbauerster/mpb/v8"
	otel        = "go.opentelemetry.io/otel"
	otlp        = "go.opentelemetry.io/proto/otlp"
	prometheus  = "github.com/prometheus"
	pebble      = "github.com/cockroachdb/pebble/v2"
	pflag       = "github.com/spf13/pflag"
	porcupine   = "github.com/anishathalye/porcupine"
	protobuf    = "google.golang.org/protobuf"
	raft        = "github.com/hashicorp/raft"
	bbolt       = "go.etcd.io/bbolt"
	raftBolt    = "github.com/hashicorp/raft-boltdb/v2"
	sockaddr    = "github.com/hashicorp/go-sockaddr"
	term        = "golang.org/x/term"
	xnet        = "golang.org/x/net"
	xsync       = "golang.org/x/sync"
	xrate       = "golang.org/x/time/rate"
	xsys        = "golang.org/x/sys"
	xtext       = "golang.org/x/text"
	xxhash      = "github.com/cespare/xxhash/v2"
	yaml        = "go.yaml.in/yaml/v3"
	zstd        = "github.com/klauspost/compress/zstd"
)

// Other modules that tests may import besides what their row allows.
var testOutside = []string{"go.uber.org/goleak", "pgregory.net/rapid"}

// Folders that tests may import besides what their row allows, if it isn't pure.
var testWithin = []string{"internal/testing/clustertest", "internal/testing/expect", "internal/testing/kubemock", "internal/testing/leaktest", "internal/member", "internal/testing/membertest", "internal/testing/proctest", "internal/testing/reference", "internal/testing/wait"}

var table = slices.Concat(coreRows, servingRows, testingRows)
