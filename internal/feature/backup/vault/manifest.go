package vault

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"strconv"
	"time"

	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/objects"
)

// The subfolders of each cluster's folder, which is named by the cluster id.
const (
	// backupsFolder has a manifest for each backup.
	backupsFolder = "backups"
	// draftsFolder holds drafts: the partial manifests of unfinished backups.
	draftsFolder = "unfinished"
	partsFolder  = "parts"
)

const (
	// The formats of a backup. In streamFormat, its stored objects form a single stream of all records.
	// In piecesFormat, each partition is written separately, and an index locates its records.
	streamFormat = 1
	piecesFormat = 2
	// manifestBytesMax is the maximum size of a manifest, enough to list 1.6 million parts. These are
	// 400 TB, or 50 TB if all members have the least memory. Release 0.6 reads at most 64 MiB.
	manifestBytesMax = 256 << 20
)

// ErrWrongKey means that the key file lacks the backup's encryption key.
var ErrWrongKey = errors.New("the key is wrong")

// errNewerFormat means that a manifest is from a later release.
var errNewerFormat = errors.New("the backup needs a newer release of ringd")

// Manifest describes a backup. A backup exists once its manifest does.
type Manifest struct {
	Format  int    `json:"format"`
	Cluster string `json:"cluster"`
	// Name identifies the attempt that completed the backup. It consists of the backup's number and a
	// random suffix.
	Name string `json:"name"`
	// Base is the Name of the backup to which this one adds changes. It is empty in a full backup.
	Base string `json:"base,omitempty"`
	// Damaged is the Name of an earlier backup that was meant to be this one's base, but was unusable.
	Damaged string `json:"damaged,omitempty"`
	// Token is the Job.Token of the attempt that wrote the backup. It lets a cluster recognize its own
	// scheduled backups, and is empty in a manual backup.
	Token string `json:"token,omitempty"`
	// ID equals the backup's backupfile.Header.ID.
	ID    string `json:"id"`
	KeyID string `json:"key_id"`
	// Started and Ended enclose the period in which the cluster was read, according to both the local
	// clock and the object store's clock.
	Started time.Time                 `json:"started"`
	Ended   time.Time                 `json:"ended,omitzero"`
	Totals  backupfile.Totals         `json:"totals"`
	Cut     backupfile.TxnConsistency `json:"cut,omitzero"`
	Parts   []partRef                 `json:"parts"`
	// Index lists the byte ranges that store the backupIndex. It is set only in piecesFormat.
	Index []partRef `json:"index,omitempty"`
}

// partRef refers to a part: a stored object that holds some bytes of a backup. It can also refer to an
// extent: a separately encrypted range of a part.
type partRef struct {
	Name string `json:"name"`
	// Offset is where the referenced range begins within the object.
	Offset int64 `json:"offset,omitempty"`
	// Size and SHA256 are those of the encrypted bytes.
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
	// Used is how many of the decrypted bytes belong to the backup. A backup that resumes from a
	// checkpoint leaves the bytes after that checkpoint unused.
	Used int64 `json:"used"`
}

// Number returns the backup's sequence number. Each attempt takes a new number when it begins, so
// failed attempts leave gaps.
func (m *Manifest) Number() int { return numberOf(m.Name) }

// BaseNumber returns the number of the backup that this one builds on, or 0.
func (m *Manifest) BaseNumber() int { return numberOf(m.Base) }

// Kind returns "full" or "changes".
func (m *Manifest) Kind() string { return backupfile.Header{Base: m.Base}.Kind() }

// Size returns how many bytes the backup occupies in the store.
func (m *Manifest) Size() int64 { return sizeOf(m.Parts) }

func sizeOf(parts []partRef) (n int64) {
	for _, p := range parts {
		n += p.Size
	}
	return n
}

// runName matches the name of a run (one attempt at a backup), which is the prefix of all its
// objects' names.
var runName = regexp.MustCompile(`^(\d{6,9})-[A-Z2-7]{10}`)

// draftName matches the name of a draft (a partial manifest). The first draft of a backup attempt
// is named after the attempt, and later drafts add a sequence number.
var draftName = regexp.MustCompile(runName.String() + `(-\d{6})?`)

// partName matches the name of a part, an object that holds encrypted backup data.
var partName = regexp.MustCompile(runName.String() + `(-[A-Z2-7]{10})?-\d+\.age$`)

// runOf returns the name of the run (backup attempt) that wrote the named object, or "".
func runOf(name string) string { return runName.FindString(name) }

func newRunName(number int) string { return fmt.Sprintf("%06d-%s", number, rand.Text()[:10]) }

// numberOf returns the backup number with which an object's name begins, or 0.
func numberOf(name string) (number int) {
	if match := runName.FindStringSubmatch(name); match != nil {
		number, _ = strconv.Atoi(match[1]) // at most nine digits, so it can't overflow
	}
	return number
}

// putManifest stores m as a line of JSON, and a line with the MAC of that JSON.
func (v *Vault) putManifest(ctx context.Context, folder, name string, m *Manifest) error {
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	text = fmt.Appendf(text, "\n%s\n", v.keys[0].mac("manifest", text))
	if len(text) > manifestBytesMax {
		return fmt.Errorf("the backup has %d parts, which is too many to list in a manifest", len(m.Parts))
	}
	return v.put(ctx, path.Join(m.Cluster, folder, name), text)
}

// readManifest reads and authenticates a complete or partial manifest. If the error is ErrWrongKey,
// it also returns the unauthenticated manifest.
func (v *Vault) readManifest(ctx context.Context, cluster, folder string, e objects.Entry) (*Manifest, error) {
	name := path.Join(cluster, folder, e.Name)
	text := make([]byte, min(e.Size, manifestBytesMax)+1) // never empty
	n, err := v.read(ctx, name, 0, text)
	if err != nil {
		return nil, err
	}
	text, mac, _ := bytes.Cut(text[:n], []byte("\n"))
	m := new(Manifest)
	err = json.Unmarshal(text, m)
	k, hasKey := v.keyOf(m.KeyID)
	switch {
	case m.Format > piecesFormat:
		return nil, fmt.Errorf("%s/%s has format %d: %w", v, name, m.Format, errNewerFormat)
	case err != nil, m.Cluster != cluster, m.Name != runOf(e.Name), folder == backupsFolder && m.Ended.IsZero():
		return nil, fmt.Errorf("%w: %s/%s is not a manifest, or its contents don't match its path",
			backupfile.ErrCorrupt, v, name)
	case !hasKey:
		return m, fmt.Errorf("%w: %s lacks the key with the id %.16q", ErrWrongKey, v.keyFile, m.KeyID)
	case !hmac.Equal(bytes.TrimSpace(mac), []byte(k.mac("manifest", text))):
		return nil, fmt.Errorf("%w: %s/%s was changed after it was written", backupfile.ErrCorrupt, v, name)
	}
	return m, nil
}

// IsFault reports whether err is about a backup itself, and so would recur on a retry. Any other
// error is about the store or the cluster, and says nothing about the backup.
func IsFault(err error) bool {
	for _, fault := range []error{
		backupfile.ErrCorrupt, backupfile.ErrTruncated, objects.ErrNotFound, objects.ErrUnreadable,
		ErrWrongKey, errNewerFormat,
	} {
		if errors.Is(err, fault) {
			return true
		}
	}
	return false
}
