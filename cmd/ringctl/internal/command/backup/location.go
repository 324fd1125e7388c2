package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/base/homedir"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/objects"
	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

// Environment variables that supply defaults for the location argument and for vaultFlags.
const (
	placeVariable       = "RINGCTL_BACKUP_TO"
	keyFileVariable     = "RINGCTL_BACKUP_KEY_FILE"
	credentialsVariable = "RINGCTL_BACKUP_CREDENTIALS_FILE"
	metadataVariable    = "RINGCTL_BACKUP_METADATA_CREDENTIALS"
)

const placeHelp = `Backups at a URL, or in a directory that "ringctl backup init" has prepared, are
encrypted and need --key-file. Other directories, files and pipes have plain backups.
Without an argument, the place is ` + placeVariable + `. While that or
` + keyFileVariable + ` is set, no directory gets its first plain backup.`

// location is the location of the backups that a command reads or writes.
type location struct {
	// paths lists the directories, files and pipes that hold unencrypted backups. For encrypted
	// backups, it holds their one URL or directory.
	paths []string
	// vault configures access to encrypted backups. It is nil for unencrypted ones.
	vault *vault.Config
}

// vaultFlags holds the flags for accessing a vault (a store of encrypted backups).
type vaultFlags struct {
	keyFile     string
	credentials objects.Credentials
	retryFor    time.Duration
}

func (f *vaultFlags) define(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.keyFile, "key-file", "",
		"file with the keys of encrypted backups (environment: "+keyFileVariable+")")
	flags.StringVar(&f.credentials.File, "credentials-file", "",
		"file with credentials for S3, like ~/.aws/credentials (environment: "+credentialsVariable+
			"; default: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY)")
	flags.BoolVar(&f.credentials.Metadata, "metadata-credentials", false,
		"ask Amazon's metadata service or IRSA for credentials if there are no others (environment: "+
			metadataVariable+")")
	flags.DurationVar(&f.retryFor, "retry-for", retry.DefaultRetryFor, "how long to try while the store is busy")
}

// namesVault reports whether a command's arguments stand for encrypted backups.
func namesVault(args []string) bool { return len(args) == 0 || slices.ContainsFunc(args, vault.IsAt) }

// locate returns the backup location given on the command line. The last parameter is true if the
// command would create a missing directory.
func (f vaultFlags) locate(ctl *cli.Session, cmd *cobra.Command, args []string, creates bool) (location, error) {
	if namesVault(args) {
		config, err := f.config(ctl, cmd, args)
		return location{[]string{config.Location}, &config}, err
	}
	for _, path := range args {
		if err := checkNoURL(path); err != nil {
			return location{}, err
		}
	}
	for _, name := range []string{"key-file", "credentials-file", "metadata-credentials"} {
		switch {
		case !cmd.Flags().Changed(name):
		case args[0] == "-":
			return location{}, exit.Usagef("--%s is for a URL or a prepared directory: backups in pipes are not encrypted", name)
		default:
			return location{}, notPrepared(args[0], "need no --"+name)
		}
	}
	if ctl.Getenv(placeVariable)+ctl.Getenv(keyFileVariable) != "" && len(args) == 1 &&
		isUnusedDirectory(args[0], creates) {
		return location{}, notPrepared(args[0], "begin only without "+placeVariable+" and "+keyFileVariable)
	}
	return location{paths: args}, nil
}

// notPrepared returns the error for a directory that was probably meant for encrypted backups, but
// is not initialized for them. rule says how to get unencrypted backups instead, as in "need no
// --key-file".
func notPrepared(path, rule string) error {
	return exit.New(exit.Failed, `check the name. "ringctl backup init" prepares a directory, and plain backups `+rule,
		"%s is not initialized for encrypted backups, or is not mounted", printing.Name(path))
}

// isUnusedDirectory reports whether path is a directory that holds no unencrypted backups. A
// missing directory counts too if the command would create it, as the second parameter indicates.
func isUnusedDirectory(path string, creates bool) bool {
	_, err := os.ReadDir(path)
	wouldCreate := creates && errors.Is(err, os.ErrNotExist)
	isDirectory := path != "-" && path != "" && (err == nil || wouldCreate)
	return isDirectory && !backupfile.HasBackups(path) && !backupfile.HasUnfinished(path)
}

// config builds the configuration for encrypted backups from the arguments, the flags and the
// environment.
func (f vaultFlags) config(ctl *cli.Session, cmd *cobra.Command, args []string) (c vault.Config, err error) {
	given := cmd.Flags().Changed
	c = vault.Config{
		KeyFile:     f.keyFile,
		Credentials: f.credentials,
		RetryFor:    f.retryFor,
	}
	if len(args) > 0 {
		c.Location = args[0]
	} else if c.Location, err = homedir.Resolve(ctl.Getenv(placeVariable), homedir.Of(ctl.Getenv)); err != nil {
		return c, exit.Usagef("%s %v", placeVariable, err)
	}
	if !given("key-file") {
		if c.KeyFile, err = homedir.Resolve(ctl.Getenv(keyFileVariable), homedir.Of(ctl.Getenv)); err != nil {
			return c, exit.Usagef("%s %v", keyFileVariable, err)
		}
	}
	if !given("credentials-file") {
		c.Credentials.File = ctl.Getenv(credentialsVariable)
	}
	if !given("metadata-credentials") {
		c.Credentials.Metadata, err = strconv.ParseBool(cmp.Or(ctl.Getenv(metadataVariable), "false"))
		if err != nil {
			return c, exit.Usagef("%s has to be true or false", metadataVariable)
		}
	}
	switch {
	case len(args) > 1:
		return c, exit.Usagef(`the location of encrypted backups has to be the only argument: see "%s --help"`,
			cmd.CommandPath())
	case c.Location == "" || c.Location == "-":
		return c, exit.Usagef(`use "%s DIR" or "%[1]s s3://BUCKET/PREFIX", or set %s`, cmd.CommandPath(), placeVariable)
	case c.KeyFile == "":
		return c, exit.Usagef(`encrypted backups need --key-file FILE or %s: name the key file that you saved, or for "ringctl backup init" the file to create`, keyFileVariable)
	case objects.IsURL(c.Location):
		return c, nil
	}
	return c, checkNoURL(c.Location)
}

// mistypedURL matches such paths as s3//bucket, s3;//bucket, https:/host and bucket/prefix?region=r.
var mistypedURL = regexp.MustCompile(`(?i)^\s*(s3\W*//|s3\s*[:;]|[a-z0-9]{2,}:[/\\])|[?&](endpoint|region)=`)

// checkNoURL returns an error for a path that does not exist, and was probably meant as a URL.
func checkNoURL(path string) error {
	if _, err := os.Stat(path); err != nil && mistypedURL.MatchString(path) {
		return exit.Usagef("the backup location looks like a URL with a typing error: write s3://BUCKET/PREFIX, or create the directory first")
	}
	return nil
}

// firstAnswerTimeouts is the timeout of the first operation on an object store, as a multiple of
// --timeout. The operation needs a few requests.
const firstAnswerTimeouts = 3

// askStore runs the first operation on a backup store with a short timeout, so that the user soon learns
// if the store is down. Later operations may take minutes.
func askStore(ctx context.Context, ctl *cli.Session, v fmt.Stringer, ask func(context.Context) error) error {
	within := firstAnswerTimeouts * ctl.Timeout
	limited, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	err := ask(limited)
	switch {
	case err == nil || limited.Err() == nil || ctx.Err() != nil:
		return err
	case errors.Is(err, objects.ErrBusy): // the store is up, so --retry-for applies
		return ask(ctx)
	}
	return exit.New(exit.Failed, "", "the store of %s has not answered within %v (a higher --timeout waits longer): %v",
		v, within, err)
}

// noteIgnored warns about files at p that the command ignores: unfinished backups, and unencrypted
// backups beside encrypted ones.
func noteIgnored(ctl *cli.Session, p location) {
	for _, path := range p.paths {
		if p.vault != nil && backupfile.HasBackups(path) {
			ctl.Note(path + " also has plain backup files, which are ignored: name the files to use them")
		} else if backupfile.HasUnfinished(path) {
			ctl.Note(path + " also has an unfinished backup, which is ignored")
		}
	}
}
