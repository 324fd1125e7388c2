package command

import (
	"strings"
	"testing"
)

func TestVersion(t *testing.T) {
	s := start(t)
	if flag, command := s.ok("--version"), s.ok("version"); flag != "ringctl test\n" || command != flag {
		t.Errorf("--version prints %q, version %q", flag, command)
	}
}

func TestAddressesWithSpaces(t *testing.T) {
	s := start(t)
	s.ok("status", "--addr", " "+strings.Join(s.cluster.Addresses(), ", ")+"\r")
}

func TestExitCodesMentionLock(t *testing.T) {
	if out := start(t).ok("help", "exit-codes"); !strings.Contains(out, "ringctl lock") {
		t.Errorf("the help leaves out that lock passes on its command's exit code:\n%s", out)
	}
}
