// Package private creates the files into which ringctl writes stored values.
package private

import "os"

const mode = 0o600

// OpenFile opens or creates a file that only its owner can read, even if it existed with another mode.
// The flags are those of os.OpenFile. A device or a pipe, such as /dev/stderr, keeps its mode.
func OpenFile(path string, flags int) (*os.File, error) {
	f, err := os.OpenFile(path, flags|os.O_CREATE, mode)
	if err != nil {
		return nil, err
	}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		_ = f.Chmod(mode) // Some file systems have no modes, such as that of a memory stick.
	}
	return f, nil
}
