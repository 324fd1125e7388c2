//go:build nightly

package backups

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
)

var built = flag.String("backups.programs", "", "a directory with the ringd and ringctl to test; shifting clocks needs the build tag clockshift (default: build them)")

// programsToTest returns the directory of ringd and ringctl.
func programsToTest(t *testing.T, tag string) string {
	if *built != "" {
		return *built
	}
	return proctest.Build(t, tag, "./cmd/ringd", "./cmd/ringctl")
}

// harness runs the programs of one build, with one place for backups.
type harness struct {
	t        *testing.T
	programs string // the directory of ringd and ringctl
	// place is the arguments with which ringctl reaches the backups. They bypass any proxy.
	place []string
}

func (h *harness) ringd() proctest.Option {
	return func(p *proctest.Process) {
		p.Program, p.Args = filepath.Join(h.programs, "ringd"), append(p.Args, "--memory", "512MiB")
	}
}

func (h *harness) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *harness) runCtl(args []string) process.Result {
	ctx, cancel := context.WithTimeout(h.t.Context(), patiently.Within)
	defer cancel()
	return process.Ctl{Program: filepath.Join(h.programs, "ringctl")}.Run(ctx, args...)
}

// ctl runs ringctl, and returns its output. An error has what it has written to stderr.
func (h *harness) ctl(args ...string) ([]byte, error) {
	r := h.runCtl(args)
	if r.Err != nil {
		return []byte(r.Stdout), fmt.Errorf("ringctl %s: %w", strings.Join(args, " "), r.Err)
	}
	return []byte(r.Stdout), nil
}

func (h *harness) mustCtl(args ...string) {
	h.t.Helper()
	_, err := h.ctl(args...)
	h.must(err)
}

// list runs "ringctl backup list" or "ringctl backup verify".
func (h *harness) list(command string) (l listing, _ error) {
	out, err := h.ctl(slices.Concat([]string{"backup", command, "-o", "json"}, h.place)...)
	if json.Unmarshal(out, &l) != nil || err != nil && len(l.Faults) == 0 {
		return l, errors.Join(err, fmt.Errorf("ringctl has printed %q", out))
	}
	if command == "verify" && err == nil && len(l.Faults) > 0 {
		return l, fmt.Errorf("verify has succeeded despite %s", l.Faults)
	}
	return l, nil
}

func (h *harness) report(what string, wrongs []string) {
	h.t.Helper()
	if len(wrongs) > 0 {
		h.t.Errorf("%s: %d keys are wrong, among them:\n%s", what, len(wrongs), strings.Join(wrongs[:min(5, len(wrongs))], "\n"))
	}
}
