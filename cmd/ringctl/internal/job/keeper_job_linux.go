package job

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

func start(command *exec.Cmd, killAt time.Time) (processController, error) {
	if !canKeep() {
		return startGroup(command)
	}
	return startWithKeeper(command, killAt)
}

// canKeep reports whether the system supports child subreapers, and has a /proc whose process ids
// match ours. Emulators and some sandboxes don't.
func canKeep() bool {
	var isSubreaper int32
	self, err := os.Readlink("/proc/self")
	return err == nil && self == strconv.Itoa(os.Getpid()) &&
		unix.Prctl(unix.PR_GET_CHILD_SUBREAPER, uintptr(unsafe.Pointer(&isSubreaper)), 0, 0, 0) == nil
}

// subreaperJob is a job whose processes descend from a keeper, the subreaper process that supervises them.
type subreaperJob struct {
	keeper  *exec.Cmd
	socket  *os.File
	reports *bufio.Reader // reads from socket
	// command is the process id of the user's command, and also its process group id unless
	// k.foreground is set. It is 0 if the supervising process died before reporting the id.
	command int
	// foreground is the terminal's foreground process group if the command shares it with this process,
	// and 0 otherwise.
	foreground int
}

func startWithKeeper(command *exec.Cmd, killAt time.Time) (processController, error) {
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	k := &subreaperJob{socket: os.NewFile(uintptr(ends[0]), "keeper"), foreground: foregroundGroup()}
	k.reports = bufio.NewReader(k.socket)
	k.killAt(killAt) // set the deadline before the job starts: this process may be suspended at any time
	k.keeper = &exec.Cmd{
		Path: "/proc/self/exe",
		Args: append([]string{keeperName, strconv.Itoa(ends[1]), strconv.Itoa(k.foreground), command.Path},
			command.Args...),
		Env: command.Env, Dir: command.Dir, Stdin: command.Stdin, Stdout: command.Stdout, Stderr: command.Stderr,
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true}, // so that the keeper survives signals to ringctl's group
	}
	// The keeper (the supervising process) inherits its end of the socket under the same descriptor
	// number. ExtraFiles would overwrite descriptor 3, which the user may have opened for the
	// command.
	if _, err = unix.FcntlInt(uintptr(ends[1]), unix.F_SETFD, 0); err == nil {
		err = k.keeper.Start()
	}
	_ = syscall.Close(ends[1])
	if err != nil {
		_ = k.socket.Close()
		return nil, err
	}
	// Ignore a read error. If the supervising process has died, it may still have started the command,
	// and waitRest will report its death.
	_, _ = fmt.Fscanln(k.reports, &k.command)
	if k.command < 0 {
		_ = k.socket.Close()
		return nil, errors.Join(syscall.Errno(-k.command), k.keeper.Wait())
	}
	return k, nil
}

func (k *subreaperJob) caveat() string { return "" }

func (k *subreaperJob) waitCommand() (code int, err error) {
	_, _ = fmt.Fscanln(k.reports, &code) // waitRest reports it if the supervising process has died
	return code, nil
}

func (k *subreaperJob) waitRest() error {
	defer k.socket.Close()
	err := k.keeper.Wait()
	if !k.keeper.ProcessState.Success() {
		if k.foreground == 0 && k.command != 0 {
			_ = syscall.Kill(-k.command, syscall.SIGKILL)
		}
		return fmt.Errorf("%w (%v)", ErrUnwatched, err)
	}
	return err
}

func (k *subreaperJob) names() (names []string) {
	for _, p := range descendants(k.keeper.Process.Pid) {
		names = append(names, fmt.Sprintf("%d %q", p.id, p.name))
	}
	return names
}

func (k *subreaperJob) pass(s os.Signal) {
	all := descendants(k.keeper.Process.Pid)
	if k.foreground != 0 && isKeyboardSignal(s) {
		all = slices.DeleteFunc(all, func(p process) bool { return p.group == k.foreground })
	}
	// Signal the command's process group as a whole, which also reaches processes that are being forked
	// right now.
	isInGroup := func(p process) bool { return k.foreground == 0 && k.command != 0 && p.group == k.command }
	if slices.ContainsFunc(all, isInGroup) {
		_ = syscall.Kill(-k.command, s.(syscall.Signal))
	}
	for _, p := range slices.DeleteFunc(all, isInGroup) {
		_ = syscall.Kill(p.id, s.(syscall.Signal))
	}
}

func (k *subreaperJob) terminate() { k.pass(syscall.SIGTERM) }
func (k *subreaperJob) kill()      { k.killAt(time.Now()) }

func (k *subreaperJob) killAt(t time.Time) {
	_ = k.socket.SetWriteDeadline(time.Now().Add(killedWithin)) // don't block if the reader is suspended
	fmt.Fprintln(k.socket, int64(time.Until(t)))
}
