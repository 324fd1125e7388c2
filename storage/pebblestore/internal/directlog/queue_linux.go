package directlog

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// aioQueue is a Linux AIO context with at most one write in flight. The kernel signals completion
// on an eventfd, which Go's poller watches.
type aioQueue struct {
	context uintptr
	ended   *os.File // the eventfd
	poller  syscall.RawConn
	// reap is the method value of takeResult, which is made once so that a write allocates nothing.
	reap func(uintptr) bool

	// The following fields are passed to the kernel, which reads q.requests and fills in q.result.
	request  iocb
	requests [1]*iocb
	result   ioEvent
	// errno is the error of io_getevents, if any.
	errno syscall.Errno
}

// iocb is struct iocb of linux/aio_abi.h.
type iocb struct {
	_              [2]uint64 // data, key and rw_flags
	opcode         uint16
	_              int16 // priority
	fd             uint32
	buffer, length uint64
	offset         int64
	_              uint64
	flags, eventFD uint32
}

// ioEvent is struct io_event of linux/aio_abi.h.
type ioEvent struct {
	_       [2]uint64 // data and obj
	written int64     // or a negative errno
	_       int64
}

const (
	iocbCmdPwrite = 1
	iocbFlagResFD = 1 // signal completion on eventFD
)

// errNotSubmitted means that io_submit rejected a write, so the write never started.
var errNotSubmitted = errors.New("io_submit rejected the write")

func newAIOQueue() (*aioQueue, error) {
	fd, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("eventfd", err)
	}
	q := &aioQueue{ended: os.NewFile(uintptr(fd), "eventfd")}
	q.request = iocb{opcode: iocbCmdPwrite, flags: iocbFlagResFD, eventFD: uint32(fd)}
	q.requests[0] = &q.request
	q.reap = q.takeResult
	// Check that Go's poller has accepted the eventfd: setting a deadline fails otherwise.
	if err = q.ended.SetReadDeadline(time.Time{}); err == nil {
		q.poller, err = q.ended.SyscallConn()
	}
	if err == nil {
		err = q.setUp()
	}
	if err != nil {
		return nil, errors.Join(err, q.ended.Close())
	}
	return q, nil
}

func (q *aioQueue) setUp() error {
	switch _, _, errno := unix.Syscall(unix.SYS_IO_SETUP, 1, uintptr(unsafe.Pointer(&q.context)), 0); errno {
	case 0:
		return nil
	case unix.EAGAIN:
		return errors.New("the host's limit of asynchronous requests is used up: raise the sysctl fs.aio-max-nr")
	default:
		return fmt.Errorf("the kernel or a sandbox refuses io_setup: %w", errno)
	}
}

// write writes p to the file fd, and returns how many bytes the kernel has written. The memory of p
// must not be managed by the Go runtime.
func (q *aioQueue) write(fd int, p []byte, offset int64) (int, error) {
	q.request.fd = uint32(fd)
	q.request.offset = offset
	q.request.buffer = uint64(uintptr(unsafe.Pointer(&p[0])))
	q.request.length = uint64(len(p))
	// Use Syscall, not RawSyscall, because io_submit blocks if the file system is frozen or the disk's
	// queue is full. A blocked raw call would stall the whole process at the next garbage collection.
	if _, _, errno := unix.Syscall(unix.SYS_IO_SUBMIT, q.context, 1, uintptr(unsafe.Pointer(&q.requests))); errno != 0 {
		return 0, fmt.Errorf("%w: %w", errNotSubmitted, errno)
	}
	switch err := q.poller.Read(q.reap); {
	case err != nil:
		return 0, err
	case q.errno != 0:
		return 0, os.NewSyscallError("io_getevents", q.errno)
	case q.result.written < 0:
		return 0, syscall.Errno(-q.result.written)
	}
	return int(q.result.written), nil
}

// takeResult polls for the result of the write in flight. It reports true if the write has
// completed or the poll has failed, and never blocks.
//
// The eventfd is never read, and need not be. The poller is edge-triggered, so each signal wakes it
// regardless of the counter's value, and the 64-bit counter won't overflow.
func (q *aioQueue) takeResult(uintptr) bool {
	var atOnce unix.Timespec
	for {
		n, _, errno := unix.RawSyscall6(unix.SYS_IO_GETEVENTS, q.context, 0, 1,
			uintptr(unsafe.Pointer(&q.result)), uintptr(unsafe.Pointer(&atOnce)), 0)
		if errno != unix.EINTR {
			q.errno = errno
			return n == 1 || errno != 0
		}
	}
}

// Close releases the context.
func (q *aioQueue) Close() error {
	var err error
	if _, _, errno := unix.Syscall(unix.SYS_IO_DESTROY, q.context, 0, 0); errno != 0 {
		err = os.NewSyscallError("io_destroy", errno)
	}
	return errors.Join(err, q.ended.Close())
}
