// Package clockshift shifts the wall clock of a ringd that was built with the tag clockshift. The
// effect is that of setting the machine's clock: elapsed time does not change.
package clockshift

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Tag is the build tag that ringd needs.
const Tag = "clockshift"

// variable names the environment variable that tells ringd where its clock's file is.
const variable = "CLOCKSHIFT_OFFSET_FILE"

// offsetBytes is the size of the file. It holds an offset in nanoseconds.
const offsetBytes = 8

// Clock is the clock of one process. Several goroutines may use it.
type Clock struct {
	path   string
	memory []byte
}

// New makes a clock without an offset, which is stored in a file at path. The caller closes it and
// removes the file.
func New(path string) (*Clock, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, fmt.Errorf("clockshift: %w", err)
	}
	c := &Clock{path: path}
	if err = f.Truncate(offsetBytes); err == nil {
		c.memory, err = unix.Mmap(int(f.Fd()), 0, offsetBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("clockshift: %s: %w", path, err)
	}
	return c, nil
}

// Wrap returns the beginning of a command line that runs a program with this clock.
func (c *Clock) Wrap() []string { return []string{"env", variable + "=" + c.path} }

// Set sets the clock's offset from the machine's clock. It may be negative.
func (c *Clock) Set(ahead time.Duration) {
	(*atomic.Int64)(unsafe.Pointer(&c.memory[0])).Store(int64(ahead))
}

// Close closes the file. A process that uses the clock keeps the last offset.
func (c *Clock) Close() error { return unix.Munmap(c.memory) }
