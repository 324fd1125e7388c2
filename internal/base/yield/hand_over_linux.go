package yield

import (
	"os"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"
)

// timers holds unused timerfds, as *os.File. The garbage collector closes those that it drops.
var timers sync.Pool

// handOver lets other goroutines run, and then other threads.
func handOver() {
	if err := awaitPoller(); err != nil {
		runtime.Gosched()
	}
	_, _, _ = unix.Syscall(unix.SYS_SCHED_YIELD, 0, 0, 0) // never fails
}

// awaitPoller returns once Go has polled the network. It waits for a timerfd that expires immediately.
// After runtime.Gosched or a short time.Sleep, the scheduler would resume the caller without polling.
func awaitPoller() error {
	timer, ok := timers.Get().(*os.File)
	if !ok {
		fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
		if err != nil {
			return err
		}
		timer = os.NewFile(uintptr(fd), "timerfd")
	}
	defer timers.Put(timer)
	raw, err := timer.SyscallConn()
	if err != nil {
		return err
	}
	// Set the timer inside Read, which discards earlier events. Read waits while its callback returns false.
	isSet := false
	return raw.Read(func(fd uintptr) bool {
		if isSet {
			return true
		}
		isSet = unix.TimerfdSettime(int(fd), 0, &unix.ItimerSpec{Value: unix.Timespec{Nsec: 1}}, nil) == nil
		return !isSet
	})
}
