package process

import (
	"context"
	"fmt"
	"os"
	"os/exec"
)

// Build builds programs without cgo, like a release. The go command runs in the directory source.
// Into is a program's file, or a directory if it exists as one or ends with a slash. The arguments
// are further flags of "go build", and then the packages.
func Build(ctx context.Context, source, into string, args ...string) error {
	cmd := exec.CommandContext(ctx, "go", "build", "-C", source, "-trimpath", "-ldflags=-w", "-o", into)
	cmd.Args = append(cmd.Args, args...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}
