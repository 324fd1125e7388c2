//go:build box

package box

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/ringd/ringd/internal/testing/wait"
)

func TestBoxesAreApart(t *testing.T) {
	files := t.TempDir()
	check(t, os.WriteFile(filepath.Join(files, "index.html"), []byte("hello"), 0o644))
	one, other := Start(t, Bind{From: files, To: "/bound"}), Start(t)
	one.Copy(t, files, "/copied")
	one.Run(t, "cmp", "/bound/index.html", "/copied/index.html")
	one.Run(t, "test", "!", "-w", "/bound", "-a", "!", "-w", "/proc/sys/kernel/panic")
	other.Run(t, "test", "!", "-e", "/copied")

	one.Run(t, "systemd-run", "--service-type=forking", "busybox", "httpd", "-h", "/copied")
	client := http.Client{Transport: &http.Transport{DialContext: one.DialContext}}
	answer, err := client.Get("http://" + Address + "/")
	check(t, err)
	defer answer.Body.Close()
	if page, _ := io.ReadAll(answer.Body); string(page) != "hello" {
		t.Errorf("the box answers %q", page)
	}
	listener, err := other.Listen("tcp", Address+":80")
	check(t, err)
	listener.Close()
}

func TestBoxEndsWithKilledTest(t *testing.T) {
	if os.Getenv("BOX_VICTIM") != "" {
		fmt.Println(Start(t).pid)
		io.Copy(io.Discard, os.Stdin)
		return
	}
	Require(t)
	temp := t.TempDir()
	victim := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	victim.Env = append(os.Environ(), "BOX_VICTIM=1", "TMPDIR="+temp)
	_, err := victim.StdinPipe()
	check(t, err)
	stdout, err := victim.StdoutPipe()
	check(t, err)
	check(t, victim.Start())
	var pid int
	_, err = fmt.Fscanln(bufio.NewReader(stdout), &pid)
	check(t, err)
	check(t, victim.Process.Kill())
	victim.Wait()

	wait.Until(t, "the box is gone", func() bool {
		left, _ := os.ReadDir(temp)
		_, err := os.Stat(fmt.Sprintf("/proc/%d/root/etc", pid))
		return len(left) == 0 && err != nil
	})
}
