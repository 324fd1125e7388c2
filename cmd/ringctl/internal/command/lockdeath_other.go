//go:build unix && !linux

package command

import "syscall"

// dieWithParent does nothing here. Only the job's watchdog ends the command when ringctl dies.
func dieWithParent(*syscall.SysProcAttr) {}
