// Package released names the commits of earlier releases, and gives tests their source from the clone's history.
package released

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// The commits that clusters are upgraded from. Each is named after a feature that it has brought.
const (
	Quorums      = "eac9cf4"  // release 0.1
	StrictKeys   = "d95d358"  // release 0.2
	Sites        = "92bc24a0" // release 0.3
	Transactions = "14962550" // release 0.4
	BlobFiles    = "82a48cda" // release 0.5
	Quotas       = "81b8e636" // release 0.6
	Snapshots    = "9c75f9ad" // release 0.7
	Audits       = "24cee29e" // release 0.8

	// Last is the newest release.
	Last = Audits
)

// All has these commits, from the oldest to the newest.
var All = []string{Quorums, StrictKeys, Sites, Transactions, BlobFiles, Quotas, Snapshots, Audits}

// NumberOf returns the number of the first release that contains a commit, such as "0.6.0". It
// returns false if no release does. The argument clone is a directory of the clone.
func NumberOf(clone, commit string) (string, bool) {
	for i, release := range All {
		if exec.Command("git", "-C", clone, "merge-base", "--is-ancestor", commit, release).Run() == nil {
			return fmt.Sprintf("0.%d.0", i+1), true
		}
	}
	return "", false
}

// Before reports whether the release a is older than the release b.
func Before(a, b string) bool { return slices.Index(All, a) < slices.Index(All, b) }

// ErrNoHistory says that the clone is too shallow to have a release.
var ErrNoHistory = errors.New("this clone lacks the commit of the release: git fetch --unshallow brings it")

// Source returns a directory with the files of a commit. The argument clone is the top directory of
// the clone. The files stay in the user's cache, because Go reuses what it has compiled only if the
// path is the same.
func Source(clone, commit string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	source := filepath.Join(cache, "ringd-"+commit)
	if _, err := os.Stat(source); err == nil {
		return source, nil
	}
	if exec.Command("git", "-C", clone, "cat-file", "-e", commit+"^{commit}").Run() != nil {
		return "", ErrNoHistory
	}
	archive, err := exec.Command("git", "-C", clone, "archive", commit).Output()
	if err != nil {
		return "", fmt.Errorf("git archive %s: %w", commit, err)
	}
	if err := os.MkdirAll(cache, 0o700); err != nil {
		return "", err
	}
	unfinished, err := os.MkdirTemp(cache, "ringd-unfinished-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(unfinished)
	unpack := exec.Command("tar", "-C", unfinished, "-xf", "-")
	unpack.Stdin = bytes.NewReader(archive)
	if out, err := unpack.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", unpack, err, out)
	}
	if err := os.Rename(unfinished, source); err != nil && !os.IsExist(err) { // another test may have been faster
		return "", err
	}
	return source, nil
}
