package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/objects"
	"github.com/ringd/ringd/internal/feature/backup/vault"
)

func backupInitCommand(ctl *cli.Session) *cobra.Command {
	var f vaultFlags
	var newKey bool
	cmd := &cobra.Command{
		Use:   "init [URL | DIR]",
		Short: "Prepare a place for encrypted backups, and make their key",
		Long: `init makes the key file if it is missing, and marks the place for the file's first key.
A place takes no backup with a key for which it is not marked. init needs no cluster,
and may be repeated. The bucket has to exist. A second key file for a place
needs --new-key.

Keep a copy of the key file away from the cluster. Without it, all backups are lost.

URL is s3://BUCKET/PREFIX. For another store than Amazon's, add ?endpoint=URL and, if
the store needs it, &region=NAME. If the bucket requires server-side encryption, add
the option sse=AES256, or sse=aws:kms and perhaps sse-kms-key-id=ID.
Without an argument, the place is ` + placeVariable + `.

With "-o json" the outcome is an object: place, key_file, new_key, other_keys.`,
		Example: `  ringctl backup init s3://acme/ringd --key-file backup.key
  ringctl backup init 's3://acme/ringd?endpoint=https://s3.example.com' --key-file backup.key
  ringctl backup init /mnt/backups --key-file backup.key --new-key`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			config, err := f.config(ctl, cmd, args)
			if err != nil {
				return err
			}
			return runInit(cmd.Context(), ctl, config, newKey)
		},
	}
	f.define(cmd)
	cmd.Flags().BoolVar(&newKey, "new-key", false,
		"put a new key first in the key file; the others stay, to read earlier backups")
	return cmd
}

// initOutcome is the result of "ringctl backup init".
type initOutcome struct {
	Place   string `json:"place"`
	KeyFile string `json:"key_file"`
	NewKey  bool   `json:"new_key"`
	// OtherKeys counts the encryption keys that the backup location accepts but the key file lacks.
	OtherKeys int `json:"other_keys"`
}

func runInit(ctx context.Context, ctl *cli.Session, c vault.Config, newKey bool) error {
	if !vault.IsAt(c.Location) && (backupfile.HasBackups(c.Location) || backupfile.HasUnfinished(c.Location)) {
		return exit.New(exit.Precondition, "name another directory",
			"%s has plain backups, which would be ignored once it is initialized for encryption", c.Location)
	}
	// Open the store first, so that no encryption key is generated if the URL is invalid.
	store, err := objects.Open(c.Location, c.Credentials)
	if err != nil {
		return err
	}
	defer store.Close()
	if err := vault.CheckKeyPath(c.KeyFile); err != nil {
		return err
	}
	_, err = os.Stat(c.KeyFile)
	isMissing := errors.Is(err, fs.ErrNotExist)
	o := initOutcome{Place: store.String(), KeyFile: c.KeyFile, NewKey: isMissing || newKey}
	if isMissing {
		err = checkFirstKey(ctx, ctl, store, c.KeyFile, newKey)
	} else {
		// Register the current encryption key at the backup location before generating a new one. If the
		// store is down, this step fails while the key file is still unchanged and usable.
		o.OtherKeys, err = mark(ctx, ctl, c)
	}
	if err != nil {
		return err
	}
	if o.NewKey {
		if err := vault.AddKey(c.KeyFile); err != nil {
			return fmt.Errorf("writing a new key: %w", err)
		}
		o.OtherKeys, err = mark(ctx, ctl, c)
		if err != nil {
			return withAdvice(ctx, err,
				c.KeyFile+` has a new key, for which the next "ringctl backup init" marks the place`)
		}
	}
	return o.print(ctl, newKey)
}

// checkFirstKey refuses to create a key file whose name is probably mistyped.
func checkFirstKey(ctx context.Context, ctl *cli.Session, store objects.Store, keyFile string, newKey bool) error {
	var isMarked bool
	err := askStore(ctx, ctl, store, func(ctx context.Context) (err error) {
		isMarked, err = vault.IsMarked(ctx, store)
		return err
	})
	switch {
	case err != nil || isMarked == newKey:
		return err
	case newKey:
		return exit.New(exit.NotFound,
			"name the file with the present key, or leave out --new-key", "%s does not exist", keyFile)
	}
	return exit.New(exit.NotFound,
		"name the existing key file (members have a copy). For another cluster, or if no copy is left, --new-key makes a new file",
		"%s does not exist, and %s is already initialized with an encryption key", keyFile, store)
}

func mark(ctx context.Context, ctl *cli.Session, c vault.Config) (otherKeys int, _ error) {
	v, err := vault.Open(c)
	if err != nil {
		return 0, err
	}
	defer v.Close()
	err = askStore(ctx, ctl, v, func(ctx context.Context) (err error) {
		otherKeys, err = v.Mark(ctx)
		return err
	})
	return otherKeys, err
}

func (o initOutcome) print(ctl *cli.Session, isRotation bool) error {
	if o.OtherKeys > 0 {
		ctl.Note(fmt.Sprintf("%s is also marked for %s that %s lacks: this file can't restore the backups that were made with another key",
			o.Place, printing.Plural(uint32(o.OtherKeys), "key"), o.KeyFile))
	}
	if ctl.JSON() {
		return printing.JSON(ctl.Out, o)
	}
	key := "the first key"
	next := `Next, start each member with --backup-to and --backup-key-file, or run "ringctl backup" with this place and key.`
	if o.NewKey {
		key = "a new key"
	}
	if isRotation {
		next = "Next, give the changed file to each member. The first backup with the new key is a full one."
	}
	_, err := fmt.Fprintf(ctl.Out,
		"%s is ready for backups with %s in %s.\nKeep a copy of that file away from the cluster: if the key is lost, all backups are lost.\n%s\n",
		o.Place, key, o.KeyFile, next)
	return err
}
