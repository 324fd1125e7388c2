package bulk

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/importing"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/private"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/cmd/ringctl/internal/redisimport"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

const redisImportHelp = `Given redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE], import copies the keys of a
running Redis, with their types and expiries, into the databases that members serve
with --redis. rediss:// uses TLS. The password may also be in ` + redisPasswordVariable + `. Keys
that the cluster has already are kept, unless --overwrite is given. Keys that can't
be copied, such as HyperLogLogs, are named. The copy is not a snapshot: stop the
writers first. The outcome in JSON has stored, kept, gone, failed, bytes, seconds,
complete and failures.`

// redisPasswordVariable is the environment variable from which redis-cli reads its password.
const redisPasswordVariable = "REDISCLI_AUTH"

// redisFailuresShown is the number of failures that are printed.
const redisFailuresShown = 20

// redisImportFlags lists the flags of import that apply to a Redis source.
var redisImportFlags = []string{"allow-empty", "errors", "overwrite", "quiet", "redis-tls-dir", "retry-for", "workers"}

func runRedisImport(ctl *cli.Session, cmd *cobra.Command, f importFlags, location string) error {
	source, err := openRedis(ctl, cmd, f, location)
	if err != nil {
		return err
	}
	defer source.Close()
	ctx := cmd.Context()
	c, err := ctl.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()

	result := redisImportSummary{errors: io.Discard}
	if f.errorsFile != "" {
		file, err := private.OpenFile(f.errorsFile, os.O_WRONLY|os.O_TRUNC)
		if err != nil {
			return err
		}
		defer file.Close()
		result.errors = file
	}
	config := redisimport.Config{
		Cluster:   c,
		Patience:  retry.Policy{RetryFor: f.retryFor},
		Workers:   f.workers,
		Overwrite: f.overwrite,
		Failed:    result.addFailure,
	}
	if !f.quiet {
		config.Progress = progress.New(ctl.Err, ctl.ErrTerminal, "imported", source.Position)
	}
	began := time.Now()
	result.Report, err = redisimport.Run(ctx, source, config)
	result.Seconds = printing.Seconds(time.Since(began))
	result.Complete = err == nil
	config.Progress.Close()
	return cmp.Or(result.print(ctl), result.exitError(ctx, err, f.allowEmpty))
}

func openRedis(ctl *cli.Session, cmd *cobra.Command, f importFlags, location string) (*redisimport.Source, error) {
	address, err := redisimport.ParseAddress(location)
	cmd.LocalFlags().VisitAll(func(given *pflag.Flag) {
		if given.Changed && !slices.Contains(redisImportFlags, given.Name) {
			err = fmt.Errorf("--%s is for files, not for a Redis server", given.Name)
		}
	})
	if err != nil {
		return nil, exit.Usagef("%v", err)
	}
	address.Password = cmp.Or(address.Password, ctl.Getenv(redisPasswordVariable))
	if f.redisTLSDir != "" {
		if address.TLS == nil {
			return nil, errRedisTLSDir()
		}
		if err := readRedisCertificates(address.TLS, f.redisTLSDir); err != nil {
			return nil, err
		}
	}
	source, err := redisimport.Open(cmd.Context(), address, ctl.Timeout)
	if err != nil {
		return nil, exit.New(exit.Failed,
			"check the address, the password, and whether it needs rediss:// or --redis-tls-dir", "%v", err)
	}
	for _, note := range source.Notes {
		ctl.Note(printing.OneLine(note))
	}
	return source, nil
}

// endsWithPort matches HOST:PORT and URLs.
var endsWithPort = regexp.MustCompile(`:\d+(/\d*)?$`)

// suggestRedis replaces err, the error from importing path, with a more helpful one if path looks
// like a Redis address or dump file.
func suggestRedis(path string, err error) error {
	switch missing := errors.Is(err, os.ErrNotExist); {
	case missing && endsWithPort.MatchString(path): // the error omits path, which may contain a password
		return exit.New(exit.NotFound, "to import from a Redis server, use redis://HOST:PORT", "there is no such file")
	case !missing && slices.Contains([]string{".rdb", ".aof"}, filepath.Ext(path)):
		return exit.New(exit.Failed, "start a redis-server with this file, and import redis://HOST:PORT",
			"import can't read %s", path)
	}
	return err
}

func errRedisTLSDir() error { return exit.Usagef("--redis-tls-dir is only for rediss://") }

// readRedisCertificates loads the Redis server's CA from dir into config, along with a client
// certificate if dir contains one.
func readRedisCertificates(config *tls.Config, dir string) error {
	caFile := filepath.Join(dir, certs.CAFile)
	certFile := filepath.Join(dir, certs.CertFile)
	authority, err := os.ReadFile(caFile)
	if err != nil {
		return err
	}
	config.RootCAs = x509.NewCertPool()
	if !config.RootCAs.AppendCertsFromPEM(authority) {
		return fmt.Errorf("%s has no certificate", caFile)
	}
	if _, err := os.Stat(certFile); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	own, err := tls.LoadX509KeyPair(certFile, filepath.Join(dir, certs.KeyFile))
	config.Certificates = []tls.Certificate{own}
	return err
}

// redisImportSummary is the printed result of an import from Redis.
type redisImportSummary struct {
	redisimport.Report
	Seconds  float64           `json:"seconds"`
	Complete bool              `json:"complete"`
	Failures []json.RawMessage `json:"failures,omitempty"`

	shown  []importing.Failure
	errors io.Writer // receives every failure, for --errors
}

func (o *redisImportSummary) addFailure(db int, key, problem string) error {
	failure := importing.Failure{
		Name: fmt.Sprint("database ", db),
		Key:  key,
		Err:  errors.New(printing.OneLine(problem)),
	}
	if len(o.shown) < redisFailuresShown {
		o.shown = append(o.shown, failure)
		o.Failures = append(o.Failures, failure.JSON())
	}
	_, err := fmt.Fprintf(o.errors, "%s\n", failure.JSON())
	return err
}

func (o *redisImportSummary) print(ctl *cli.Session) error {
	printFailures(ctl, o.shown, o.Failed)
	if o.Kept > 0 {
		ctl.Note(fmt.Sprintf("the cluster has %d of the keys already, and keeps its values: --overwrite replaces them",
			o.Kept))
	}
	if ctl.JSON() {
		return printing.JSON(ctl.Out, o)
	}
	_, err := fmt.Fprintf(ctl.Out, "%d keys: %d stored, %d kept, %d gone meanwhile, %d failed; %s in %.1f s\n",
		o.Keys(), o.Stored, o.Kept, o.Gone, o.Failed, progress.Bytes(o.Bytes), o.Seconds)
	return err
}

// exitError returns the error with which the command ends, if any.
func (o *redisImportSummary) exitError(ctx context.Context, stopped error, allowEmpty bool) error {
	const again = "run it again: what is stored already does no harm"
	switch {
	case stopped != nil && ctx.Err() != nil:
		return exit.New(exit.Failed, again, "interrupted")
	case stopped != nil:
		return exit.New(exit.OfStop(stopped), again, "the import stopped: %v", stopped)
	case o.Failed > 0:
		return exit.New(exit.Failed, "", "%d of %d keys were not copied", o.Failed, o.Keys())
	case o.Stored+o.Kept == 0 && !allowEmpty:
		return exit.New(exit.Failed, "give --allow-empty if that is expected", "nothing was stored: no keys were found")
	}
	return nil
}
