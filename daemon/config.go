package daemon

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/internal/base/bytesize"
	"github.com/ringd/ringd/internal/base/duration"
	"github.com/ringd/ringd/internal/base/homedir"
)

// defineFlags registers a flag for each setting in c, using c's current values as the defaults. The
// configuration file and the environment are applied through these same flags.
func defineFlags(flags *pflag.FlagSet, c *ringd.Config) {
	flags.Var(new(configFlag), "config", "YAML file with settings by the names of the flags")
	flags.Var((*pathFlag)(&c.DataDir), "data-dir", "directory of this member's data; made if it is not there")
	flags.StringVar(&c.Name, "name", "",
		"name of this member, unique in the cluster and permanent (default: the host's name at the first start)")
	flags.StringVar(&c.Listen, "listen", c.Listen, "address for clients and members (gRPC); port 0 takes a free one")
	flags.StringVar(&c.Advertise, "advertise", "",
		"address under which others reach --listen (default: the same; for 0.0.0.0, an address of the host)")
	flags.StringVar(&c.Gossip, "gossip", "",
		"address for gossip, TCP and UDP (default: --listen's host, its port plus 1)")
	flags.StringVar(&c.GossipKey, "gossip-key", "",
		"base64 of 16, 24 or 32 bytes that encrypt gossip until the key is rotated; the same for all members; not needed with TLS")
	flags.StringVar(&c.HTTP, "http", "",
		"address for the HTTP API, the web page, health, metrics and profiles (default: --listen's host, its port plus 2)")
	flags.StringVar(&c.HTTPAPI, "http-api", c.HTTPAPI,
		"on, open or off; while accounts are off, on serves only callers on this host, and open serves all")
	flags.StringSliceVar(&c.HTTPHosts, "http-hosts", nil,
		"names, besides localhost, by which callers may address the HTTP port while accounts are off")
	flags.StringVar(&c.Redis, "redis", "", "address for Redis' clients, such as 127.0.0.1:6379 (default: none)")
	flags.StringVar(&c.RedisSentinel, "redis-sentinel", "",
		"with --redis: address at which clients find a member by the protocol of Redis Sentinel, such as 127.0.0.1:26379 (default: none)")
	flags.StringSliceVar(&c.RedisLossyChannels, "redis-lossy-channels", c.RedisLossyChannels,
		"patterns of channels whose subscribers stay connected when another member fails, though they may miss messages")
	flags.Var((*byteSizeFlag)(&c.Memory), "memory",
		"memory that this member may use, such as 4GiB; at least 512MiB (default: a quarter of the machine's, or half of the cgroup's limit if that is less)")
	flags.BoolVar(&c.BlockingSyncs, "blocking-syncs", false,
		"sync the write-ahead log with fdatasync, even where asynchronous syncs are possible; as durable, but takes more CPU time")
	flags.Var((*decimalFlag)(&c.ClientsMax), "clients-max",
		"most connections that clients may have over gRPC, and as many over HTTP and over --redis; fewer if the process may open only few files (ulimit -n)")
	flags.Var((*decimalFlag)(&c.ClientsPerAddress), "clients-per-address",
		"most connections that clients may have from one IP address of another host (default: half of all)")
	flags.Var((*pathFlag)(&c.TLS.Dir), "tls-dir",
		"directory with ca.crt, tls.crt and tls.key: switches TLS on; changed files are used without a restart")
	flags.Var((*pathFlag)(&c.TLS.CA), "tls-ca", "PEM file with the trusted CAs (default: ca.crt in --tls-dir)")
	flags.Var((*pathFlag)(&c.TLS.Cert), "tls-cert",
		"PEM file with this member's certificate, then any intermediate CAs (default: tls.crt in --tls-dir)")
	flags.Var((*pathFlag)(&c.TLS.Key), "tls-key", "PEM file with the certificate's key (default: tls.key in --tls-dir)")
	flags.BoolVar(&c.TLSTransition, "tls-transition", false,
		"also allow connections without TLS, while a running cluster switches to TLS")
	flags.StringVar(&c.Zone, "zone", "", "failure zone of this member, such as a rack or a site")
	flags.Var((*decimalFlag)(&c.Weight), "weight", "share of the partitions, relative to the other members' weights")
	flags.StringVar((*string)(&c.Role), "role", string(c.Role),
		"storage, or gateway: serves requests and stores no data")
	flags.BoolVar(&c.Bootstrap, "bootstrap", false,
		"begin a new cluster, unless --join leads to one; does nothing once the data directory has one")
	flags.Var((*decimalFlag)(&c.BootstrapExpect), "bootstrap-expect",
		"form a new cluster and assign its partitions once this many members of --join have met; the same on every host")
	flags.DurationVar(&c.BootstrapWait, "bootstrap-wait", c.BootstrapWait,
		"how long to wait for silent addresses of --join before beginning a cluster without them")
	flags.Var((*decimalFlag)(&c.Partitions), "partitions",
		"for a new cluster: number of partitions, a power of two; can't be changed later")
	flags.Var((*decimalFlag)(&c.Replicas), "replicas",
		"for a new cluster: replication factor, the number of members that hold each partition; \"ringctl set-replicas\" raises it later")
	flags.Var((*hashSeedFlag)(&c.HashSeed), "hash-seed",
		"for a new cluster that is to share the default bucket type with another site: what \"ringctl site seed\" prints there. To restore a backup faster: what \"ringctl backup list\" prints (default: random)")
	flags.StringSliceVar(&c.Join, "join", nil,
		"seed nodes: addresses (--listen) of members of the cluster to join, or a DNS name for several; after joining, they only help to find the others")
	flags.BoolVar(&c.AutoCommit, "auto-commit", false,
		"take a share of the partitions immediately, if the cluster's setting elastic allows it")
	flags.BoolVar(&c.Drain, "drain", false,
		"decommission on SIGTERM: hand over all partitions and leave the cluster before stopping, if the setting elastic allows it; a gateway needs no setting")
	flags.DurationVar(&c.DrainWithin, "drain-timeout", c.DrainWithin,
		"with --drain: stop if the handover makes no progress for this long")
	flags.BoolVar(&c.Kubernetes, "kubernetes", false,
		"in a pod of a StatefulSet: join without a plan; on SIGTERM, leave if the StatefulSet has shrunk, or else wait until the others can do without this member")
	flags.StringVar(&c.ZoneOfNode, "zone-of-node", "",
		"with --kubernetes: take --zone from the label topology.kubernetes.io/zone of this node")
	flags.Var((*pathFlag)(&c.KubernetesAccountDir), "kubernetes-account-dir",
		"with --kubernetes: directory with the service account's token, ca.crt and namespace (default: where Kubernetes mounts them)")
	flags.Var((*pathFlag)(&c.AdminPasswordFile), "admin-password-file",
		"when a new cluster begins: create the user admin with the password in this file, and switch accounts on")
	flags.Var((*pathFlag)(&c.BackupTo), "backup-to",
		"s3://BUCKET/PREFIX, or a directory that all members share: the cluster backs itself up there; prepare it with \"ringctl backup init\"")
	flags.Var((*pathFlag)(&c.BackupKeyFile), "backup-key-file",
		"with --backup-to: file with the keys of the backups; the first encrypts; a changed file is used without a restart")
	flags.Var((*pathFlag)(&c.BackupCredentialsFile), "backup-credentials-file",
		"with --backup-to: credentials for S3, in the format of ~/.aws/credentials (default: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY)")
	flags.BoolVar(&c.BackupMetadataCredentials, "backup-metadata-credentials", false,
		"with --backup-to: without other credentials, ask Amazon's metadata service or IRSA for those of the machine or pod")
	flags.StringSliceVar(&c.BackupSkipBucketTypes, "backup-skip-bucket-type", nil,
		"with --backup-to: leave out this bucket type, such as a cache; may be repeated")
	flags.Var((*pathFlag)(&c.AuditLog), "audit-log",
		"file for administrative actions and denied requests; - is the standard output (default: audit.log in --data-dir)")
	flags.BoolVar(&c.Insecure, "insecure", false, "allow addresses that others can reach even without TLS or accounts")
	flags.Var((*decimalFlag)(&c.WireMax), "wire-max",
		"speak at most this version of the protocol between members, as an earlier release does; to try a rolling upgrade")
	flags.StringVar(&c.Alarms.Webhook, "alarm-webhook", "",
		"URL to which alarms are posted as JSON when they are raised and cleared; the same for all members")
	flags.Float64Var(&c.Alarms.Patience, "alarm-patience", c.Alarms.Patience,
		"factor for the times that alarms wait before they are raised or cleared")
	flags.Var((*byteSizeFlag)(&c.Alarms.CollectionBytes), "alarm-collection-size",
		"size on disk at which a collection raises an alarm; with 0, collections are not measured")
	flags.DurationVar(&c.Traces.SlowAfter, "slow-request", c.Traces.SlowAfter,
		"log requests that take longer than this, and where their time went; 0 logs none")
	flags.StringVar(&c.Traces.Endpoint, "trace-endpoint", "",
		"URL of an OpenTelemetry collector (OTLP/gRPC), such as http://127.0.0.1:4317: switches traces on")
	flags.Float64Var(&c.Traces.Share, "trace-share", c.Traces.Share,
		"with --trace-endpoint: share of the requests without a trace context that are traced, 0 to 1")
	flags.String("log-level", "info", "debug, info, warn or error; SIGHUP reloads it from --config")
	flags.String("log-format", formatText, "text, or json: one object on each line")
	duration.ExtendFlags(flags)
}

// loadConfig applies the environment and the configuration file to config, and validates it.
// Command-line flags have already been applied, and take precedence. It returns the log to which
// config.Logger writes.
func loadConfig(flags *pflag.FlagSet, config *ringd.Config, environ []string) (*processLog, error) {
	fromEnvironment, unknown, err := readEnvironment(flags, environ)
	if err != nil {
		return nil, err
	}
	if err := fromEnvironment.apply(flags); err != nil {
		return nil, fmt.Errorf("environment: %w", err)
	}
	getenv := lookupIn(environ)
	home := homedir.Of(getenv)
	levelFile := ""
	if path := flags.Lookup("config").Value.String(); path != "" {
		if path, err = homedir.Resolve(path, home); err != nil {
			return nil, fmt.Errorf("--config %w", err)
		}
		if !flags.Changed("log-level") {
			levelFile = path
		}
		if err := applyFile(flags, path); err != nil {
			return nil, fmt.Errorf("--config %s: %w", path, err)
		}
	}
	config.Join = splitAtCommas(config.Join)
	log, err := newProcessLog(flags, levelFile)
	if err != nil {
		return nil, err
	}
	config.Logger = log.logger()
	for _, name := range unknown {
		config.Logger.Warn("there is no such setting: the variable is ignored (ringd --help names the settings)",
			"variable", name)
	}
	if err := resolvePaths(flags, home, config.Logger); err != nil {
		return nil, err
	}
	applyOTel(flags, config, getenv)
	config.PartitionsGiven = flags.Changed("partitions")
	config.ReplicasGiven = flags.Changed("replicas")
	return log, config.Validate()
}

// resolvePaths replaces a leading ~ in all settings that are paths.
func resolvePaths(flags *pflag.FlagSet, home string, log *slog.Logger) (err error) {
	flags.VisitAll(func(f *pflag.Flag) {
		written, isPath := f.Value.(*pathFlag)
		if !isPath || err != nil {
			return
		}
		var path string
		if path, err = homedir.Resolve(written.String(), home); err != nil {
			err = fmt.Errorf("--%s %w", f.Name, err)
			return
		}
		*written = pathFlag(path)
		if homedir.IsShorthand(path) {
			log.Warn("this path exists below the working directory, so it is taken as it is written: move it, or put ./ before it",
				"setting", f.Name, "path", path)
		}
	})
	return err
}

// flagValues maps flag names to their unparsed values: one value, or several for a list flag.
type flagValues map[string][]string

// apply sets the flags that are not set yet. So settings that are applied earlier take precedence.
func (s flagValues) apply(flags *pflag.FlagSet) error {
	var err error
	flags.VisitAll(func(f *pflag.Flag) {
		values, ok := s[f.Name]
		if !ok || f.Changed || err != nil {
			return
		}
		f.Changed = true
		list, isList := f.Value.(pflag.SliceValue)
		switch {
		case isList:
			err = list.Replace(values)
		case len(values) != 1:
			err = fmt.Errorf("%s has %d values: use one", f.Name, len(values))
		case f.Value.Set(values[0]) != nil:
			err = fmt.Errorf("%s is %q: use %s", f.Name, values[0], forms[f.Value.Type()])
		}
	})
	return err
}

// valuesOf returns the values that one text gives to the flag f. Commas separate those of a list, as on the command line.
func valuesOf(f *pflag.Flag, text string) []string {
	if _, isList := f.Value.(pflag.SliceValue); isList {
		return splitAtCommas([]string{text})
	}
	return []string{text}
}

// splitAtCommas splits comma-separated values into one list, dropping empty elements.
func splitAtCommas(values []string) []string {
	all := strings.Split(strings.Join(values, ","), ",")
	for i := range all {
		all[i] = strings.TrimSpace(all[i])
	}
	return slices.DeleteFunc(all, func(s string) bool { return s == "" })
}

// forms describes the valid values of each flag type, for error messages. String flags accept
// anything, and have no entry.
var forms = map[string]string{
	"bool":     "true or false",
	"duration": duration.Form,
	"float64":  "a number, such as 0.5",
	"int":      "a whole number",
	"number":   hashSeedForm,
	"size":     bytesize.Form,
}
