package member

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringd/ringd/internal/feature/backup/objects"
	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/internal/feature/bulk/extsort"
	"github.com/ringd/ringd/internal/member/backups"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/ring"
)

func (c *Config) vault() vault.Config {
	return vault.Config{
		Location: c.BackupTo, KeyFile: c.BackupKeyFile,
		Credentials: objects.Credentials{File: c.BackupCredentialsFile, Metadata: c.BackupMetadataCredentials},
	}
}

// checkBackups reads the keys and the credentials for backups. It does not contact the object store, which may be down.
func (c *Config) checkBackups() error {
	switch {
	case c.vault() == vault.Config{} && len(c.BackupSkipBucketTypes) == 0:
		return nil
	case c.BackupTo == "":
		return errors.New("--backup-to is missing, although other --backup flags are set: set it to s3://BUCKET/PREFIX or a directory")
	case c.BackupKeyFile == "":
		return errors.New(`--backup-to without --backup-key-file: backups are encrypted, and "ringctl backup init" makes the key`)
	case c.Kubernetes && objects.CheckLocation(c.BackupTo) == nil:
		// Don't check the key and credential files at startup. They come from a Kubernetes secret,
		// which can change without a rollout, and a mistake there must not keep all pods from
		// restarting. Each backup run reads the files, and reports any error.
		return nil
	}
	v, err := vault.Open(c.vault())
	if err != nil {
		return fmt.Errorf("--backup-to: %w", err)
	}
	v.Close()
	return nil
}

func (m *Member) newBackups() *backups.Service {
	place := m.config.vault()
	place.Yielder = m.yielder
	place.MemoryBytes = m.config.Memory
	return backups.New(backups.Config{
		Vault:   place,
		Skipped: m.config.BackupSkipBucketTypes,
		Self:    m.dir.ID(),
		Node:    m.node,
		Serves:  siteAdapter{m}.Serves,
		Logger:  m.config.Logger,
		Vnodes:  func() backups.Vnodes { return m.maintenance },
		Core:    m.core,
		Call:    m.callMember,

		StoreBytes: func() int64 { return m.Disk().StoreBytes },
		Scratch:    extsort.Space{Dir: m.config.DataDir, CheckRoom: m.checkScratchRoom},
	})
}

// checkScratchRoom keeps a backup's temporary file well away from the reserve, below which clients' writes fail.
func (m *Member) checkScratchRoom() error {
	if disk := m.Disk(); disk.FreeBytes < disk.ReserveBytes+disk.ReserveBytes/2 {
		return errors.New("the disk is too full for the values that transactions have changed during the backup: free some space")
	}
	return nil
}

// callMember calls handler.Control at a member, which may be this one.
func (m *Member) callMember(ctx context.Context, to ring.MemberID, kind string, body []byte) ([]byte, error) {
	if to == m.dir.ID() {
		return m.handler.Control(ctx, kind, body)
	}
	addr, isKnown := m.node.Resolve(to)
	if !isKnown {
		return nil, fmt.Errorf("the address of member %s is unknown", m.nameOf(to))
	}
	return m.peers.Call(ctx, addr, kind, body)
}

func (m *Member) makeBackups() { m.backups.Run(request.OwnWork(m.ctx), m.client) }
