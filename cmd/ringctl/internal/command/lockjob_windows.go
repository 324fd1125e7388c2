package command

import (
	"os"
	"os/exec"
	"syscall"
	"unsafe"

	"golang.org/x/sys/windows"
)

// passedSignals are the signals that must not end ringctl while the command runs.
var passedSignals = []os.Signal{os.Interrupt, syscall.SIGTERM}

// job is a command that runs under a lock, with the processes that it starts. They are in a job object, whose processes
// Windows ends when ringctl dies.
type job struct{ object windows.Handle }

func startJob(child *exec.Cmd) (*job, error) {
	object, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return nil, err
	}
	j := &job{object}
	if err = j.setLimits(windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE); err == nil {
		err = child.Start()
	}
	if err != nil {
		j.close()
		return nil, err
	}
	// A child that has exited already can't be added, and need not be. Any other failure must not leave it unwatched.
	if err := j.add(child.Process.Pid); err != nil && child.Process.Kill() == nil {
		_ = child.Wait()
		j.close()
		return nil, err
	}
	return j, nil
}

func (j *job) add(pid int) error {
	process, err := windows.OpenProcess(windows.PROCESS_SET_QUOTA|windows.PROCESS_TERMINATE, false, uint32(pid))
	if err != nil {
		return err
	}
	defer windows.CloseHandle(process)
	return windows.AssignProcessToJobObject(j.object, process)
}

func (j *job) setLimits(flags uint32) error {
	limits := new(windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION)
	limits.BasicLimitInformation.LimitFlags = flags
	_, err := windows.SetInformationJobObject(j.object, windows.JobObjectExtendedLimitInformation, uintptr(unsafe.Pointer(limits)), uint32(unsafe.Sizeof(*limits)))
	return err
}

// reachesSubprocesses reports whether killing the job also kills the processes that the command starts.
func (j *job) reachesSubprocesses() bool { return true }

// pass does nothing: the console has sent Ctrl-C to the child already.
func (j *job) pass(os.Signal) {}

// terminate kills the job, because Windows can't ask a process to stop.
func (j *job) terminate() { j.kill() }

func (j *job) kill() { _ = windows.TerminateJobObject(j.object, 1) }

// close releases the job object. Processes that the command has left in the background go on.
func (j *job) close() {
	_ = j.setLimits(0)
	_ = windows.CloseHandle(j.object)
}
