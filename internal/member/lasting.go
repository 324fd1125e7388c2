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

// wrongPath lists the errors of the system that say that a setting names the wrong file, or one with the wrong rights.
var wrongPath = []syscall.Errno{
	syscall.EACCES, syscall.EINVAL, syscall.EISDIR, syscall.ELOOP, syscall.ENAMETOOLONG,
	syscall.ENOENT, syscall.ENOTDIR, syscall.EPERM, syscall.EROFS,
}

// IsOut reports whether a member has ended with err because it has left its cluster, or was removed from it.
func IsOut(err error) bool {
	reason := replica.ReasonOf(err)
	return errors.Is(err, cluster.ErrLeft) || errors.Is(err, cluster.ErrRemoved) || reason == replica.ReasonLeft || reason == replica.ReasonRemoved
}

// IsLasting reports whether a member that has ended with failure can't start again until a person changes something.
// That is so if its cluster refuses it, or if check, which calls Check, finds a fault that won't pass by itself.
func IsLasting(failure error, check func() error) bool {
	if IsOut(failure) || state.IsRefusal(failure) {
		return true
	}
	fault := check()
	return fault != nil && !mayPass(fault)
}

// mayPass reports whether an error of Check is about the network, the clock or the disk. These may be late at boot, or
// recover.
func mayPass(fault error) bool {
	if errno, ok := errors.AsType[syscall.Errno](fault); ok {
		return !slices.Contains(wrongPath, errno)
	}
	_, isUnresolved := errors.AsType[*net.DNSError](fault)
	return isUnresolved || errors.Is(fault, errAddressAbsent) || certs.IsUntimely(fault)
}
