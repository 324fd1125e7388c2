package main

import (
	"errors"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
)

// exitToolMissing is the exit code with which sdk/pack.sh says that it lacks a tool.
const exitToolMissing = 3

// writeLibraries writes the packages of the client libraries. A release needs only Go, so it goes
// on without them if their tools are missing.
func (r *release) writeLibraries() error {
	script := filepath.Join(r.source.dir, "sdk", "pack.sh")
	if _, err := os.Stat(script); errors.Is(err, fs.ErrNotExist) {
		return nil // the commit is older than the libraries
	}
	_, err := output(exec.Command(script, r.out))
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == exitToolMissing {
		log.Printf("the release has no client libraries: %v", err)
		return nil
	}
	return err
}
