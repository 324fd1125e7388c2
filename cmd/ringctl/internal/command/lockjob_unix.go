//go:build unix

package command

import (
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// passedSignals are the signals that ringctl passes on to the command.
var passedSignals = []os.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2}

// job is a command that runs under a lock, with the processes that it starts. They form a process group of their own,
// except in the foreground of a terminal: only the foreground group may read from the terminal.
type job struct {
	child *exec.Cmd
	// group is the id of the job's process group, or 0 in the foreground.
	group int
	// watchdog kills the group if ringctl dies. It is nil in the foreground, and on a system without a shell.
	watchdog *exec.Cmd
}

func startJob(child *exec.Cmd) (*job, error) {
	j := &job{child: child}
	child.SysProcAttr = new(syscall.SysProcAttr)
	dieWithParent(child.SysProcAttr)
	if !isInForeground() {
		child.SysProcAttr.Setpgid = true
		if j.watchdog = startWatchdog(); j.watchdog != nil {
			child.SysProcAttr.Pgid = j.watchdog.Process.Pid
		}
	}
	if err := child.Start(); err != nil {
		j.close()
		return nil, err
	}
	if j.watchdog != nil {
		j.group = j.watchdog.Process.Pid
	} else if child.SysProcAttr.Setpgid {
		j.group = child.Process.Pid
	}
	return j, nil
}

// isInForeground reports whether ringctl is in the foreground process group of a terminal.
func isInForeground() bool {
	tty, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	defer tty.Close()
	foreground, err := unix.IoctlGetInt(int(tty.Fd()), unix.TIOCGPGRP)
	own, _ := unix.Getpgid(0) // can't fail for the caller's own process
	return err == nil && foreground == own
}

// reachesSubprocesses reports whether signals to the job also reach the processes that the command starts.
func (j *job) reachesSubprocesses() bool { return j.group != 0 }

// watchdogScript says that it is ready, waits for the end of its input, and kills its own process group. The input is a pipe
// that only ringctl has open, so it ends however ringctl dies.
const watchdogScript = `trap '' HUP INT QUIT TERM USR1 USR2; echo; read line; kill -s KILL 0`

// startWatchdog starts watchdogScript as the first process of a new group. It returns nil if that fails.
func startWatchdog() *exec.Cmd {
	watchdog := exec.Command("/bin/sh", "-c", watchdogScript)
	watchdog.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if _, err := watchdog.StdinPipe(); err != nil { // watchdog keeps the pipe open until Wait
		return nil
	}
	ready, err := watchdog.StdoutPipe()
	if err != nil || watchdog.Start() != nil {
		return nil
	}
	if _, err := ready.Read(make([]byte, 1)); err != nil {
		_ = watchdog.Process.Kill()
		_ = watchdog.Wait()
		return nil
	}
	return watchdog
}

// pass passes on a signal that ringctl has received. A terminal has sent the signals of its keys to the child already.
func (j *job) pass(s os.Signal) {
	if j.group != 0 || s != syscall.SIGINT && s != syscall.SIGQUIT {
		j.signal(s.(syscall.Signal))
	}
}

func (j *job) terminate() { j.signal(syscall.SIGTERM) }
func (j *job) kill()      { j.signal(syscall.SIGKILL) }

// signal sends s to the job. It ignores errors: they mean that the processes have ended, or belong to another user.
func (j *job) signal(s syscall.Signal) {
	if j.group != 0 {
		_ = syscall.Kill(-j.group, s)
	}
	// The child may have left the group, as an interactive shell does.
	if group, err := syscall.Getpgid(j.child.Process.Pid); j.group == 0 || err == nil && group != j.group {
		_ = j.child.Process.Signal(s)
	}
}

// close ends the watchdog. Processes that the command has left in the background go on.
func (j *job) close() {
	if j.watchdog != nil {
		_ = j.watchdog.Process.Kill()
		_ = j.watchdog.Wait()
	}
}
