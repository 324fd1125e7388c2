// Package version reports the version of ringd and its tools. It reads what the go command records in
// each program, so "make dist", "go build" and "go install" give one commit the same version.
package version

import (
	"errors"
	"fmt"
	"regexp"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
)

// Base is the number of the release that this source is, or will be. The chart and the client libraries
// have the same number. A program prints it unless a git tag precedes its commit.
const Base = "0.9.0"

// Unknown is the version of a program that was built outside a git clone, or with -buildvcs=false.
const Unknown = Base + "+dev"

// UpgradeStep tells an operator what to do about a member that runs a release older than 0.8.
const UpgradeStep = "stop all members and then start the new release, or upgrade to 0.8 first (docs/upgrading.md)"

// ErrOldRelease is wrapped by each refusal that OldReleaseError returns. Its text follows the name of a member.
var ErrOldRelease = errors.New("runs a release older than 0.8")

// OldReleaseError returns the refusal of a member that this release can't run beside, with UpgradeStep. The
// subject names that member, as in "member a".
func OldReleaseError(subject string) error {
	return fmt.Errorf("%s %w: %s", subject, ErrOldRelease, UpgradeStep)
}

const modulePath = "github.com/ringd/ringd"

// String returns the version of the running program.
func String() string { return running() }

var running = sync.OnceValue(func() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Unknown
	}
	return Of(info)
})

// Of returns the version of ringd in a program, in a form that dpkg and rpm sort from old to new:
//
//	1.2.0~rc.1                          the tag v1.2.0-rc.1
//	1.2.0                               the tag v1.2.0
//	1.2.0+git20260131120000.0123abc     a later commit, with its date and time in UTC
//
// A program with uncommitted changes has "+dirty" at the end.
func Of(info *debug.BuildInfo) string {
	for _, m := range append([]*debug.Module{&info.Main}, info.Deps...) {
		if m.Path == modulePath && m.Replace == nil && strings.HasPrefix(m.Version, "v") {
			return fromModule(m.Version)
		}
	}
	return Unknown
}

// pseudoVersion matches the version that the go command gives to a commit without a tag. The groups
// are a prefix that is derived from the last tag, the commit's time, and the start of its hash.
var pseudoVersion = regexp.MustCompile(`^(.+)[-.](\d{14})-([0-9a-f]{7})[0-9a-f]{5}$`)

// fromModule converts a Go module version to the format described at [Of].
func fromModule(v string) string {
	v, dirty := strings.CutSuffix(strings.TrimPrefix(v, "v"), "+dirty")
	if m := pseudoVersion.FindStringSubmatch(v); m != nil {
		v = lastTag(m[1]) + "+git" + m[2] + "." + m[3]
	}
	if dirty {
		v += "+dirty"
	}
	return strings.ReplaceAll(v, "-", "~")
}

// afterRelease matches the prefix of a pseudo-version that follows a release.
var afterRelease = regexp.MustCompile(`^(\d+\.\d+\.)(\d+)-0$`)

// lastTag returns the tag from which the prefix of a pseudo-version was derived. The prefix is
// 0.0.0 if there is no tag, 1.2.1-0 after the tag 1.2.0, and 1.2.0-rc.1.0 after the tag 1.2.0-rc.1.
func lastTag(prefix string) string {
	if prefix == "0.0.0" {
		return Base
	}
	if m := afterRelease.FindStringSubmatch(prefix); m != nil {
		next, _ := strconv.Atoi(m[2]) // the pattern allows only digits
		return m[1] + strconv.Itoa(next-1)
	}
	return strings.TrimSuffix(prefix, ".0")
}
