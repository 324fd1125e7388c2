package member

import (
	"errors"
	"net"
	"slices"
	"syscall"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/replica"
)

var errAddressAbsent = errors.New("no interface of this host has that address")

// pathErrnos lists the system errors that indicate a wrong path in a setting, or wrong file
// permissions.
var pathErrnos = []syscall.Errno{
	syscall.EACCES, syscall.EINVAL, syscall.EISDIR, syscall.ELOOP, syscall.ENAMETOOLONG,
	syscall.ENOENT, syscall.ENOTDIR, syscall.EPERM, syscall.EROFS,
}

// IsOut reports whether a member has ended with err because it has left its cluster, or was removed from it.
func IsOut(err error) bool {
	return HasLeft(err) || errors.Is(err, cluster.ErrRemoved) || replica.ReasonOf(err) == replica.ReasonRemoved
}

// HasLeft reports whether a member has ended with err because it has handed over its data and left its cluster.
func HasLeft(err error) bool {
	return errors.Is(err, cluster.ErrLeft) || replica.ReasonOf(err) == replica.ReasonLeft
}

// NeedsRestart reports whether a member has ended with err only to take the cluster state of the majority,
// or to get back what its disk has lost.
func NeedsRestart(err error) bool {
	return errors.Is(err, cluster.ErrStateDiscarded) || errors.Is(err, cluster.ErrRolledBack)
}

// IsLasting reports whether a member's failure is permanent, so that a restart is useless until an
// operator intervenes. This is the case if the cluster has refused the member, or if the callback
// returns a non-transient error. The callback should run [Check].
func IsLasting(failure error, check func() error) bool {
	if IsOut(failure) || state.IsRefusal(failure) {
		return true
	}
	fault := check()
	return fault != nil && !isTransient(fault)
}

// isTransient reports whether an error of Check may be transient. The network, the clock and the disk
// may become ready late during boot, or recover from a failure.
func isTransient(fault error) bool {
	if errno, ok := errors.AsType[syscall.Errno](fault); ok {
		return !slices.Contains(pathErrnos, errno)
	}
	_, isUnresolved := errors.AsType[*net.DNSError](fault)
	return isUnresolved || errors.Is(fault, errAddressAbsent) || certs.IsUntimely(fault)
}
