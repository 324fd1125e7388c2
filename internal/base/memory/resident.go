package memory

import (
	"fmt"
	"os"
)

// Resident returns how many bytes of memory a process uses. It fails on a system without /proc.
// A process that has ended, but was not waited for, uses none.
func Resident(pid int) (int, error) {
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0, err
	}
	var size, resident int
	if _, err := fmt.Sscan(string(raw), &size, &resident); err != nil {
		return 0, err
	}
	return resident * os.Getpagesize(), nil
}
