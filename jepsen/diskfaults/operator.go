package diskfaults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/ringd/ringd/internal/testing/process"
)

// startsMax is how often the victim is started before its exits count as a refusal.
const startsMax = 4

// operator is the state of the victim's service manager and of its operator.
type operator struct {
	// starts counts the victim's starts since the fault, or since the remedy.
	starts int
	// refusal is the victim's last message, while it refuses to start.
	refusal string
	// remedy names what the operator has done. A victim gets only one.
	remedy string
}

// remedies are the steps that a message may advise. The operator takes the first that matches, so
// the cheap ones come first. It has no copy of a file to put back.
var remedies = []struct {
	name   string
	advice *regexp.Regexp
	follow func(t *trial, ctx context.Context, match []string) error
}{
	{"emptied the file", regexp.MustCompile(`(\d+\.(?:sst|blob)).* put an empty file in its place`), (*trial).emptyFile},
	{"removed the file", regexp.MustCompile(`remove (/\S+) (and start again|if that is the wrong one)`), (*trial).moveAside},
	{"moved the store aside", regexp.MustCompile(`move the directory (/\S+) aside`), (*trial).moveAside},
	{"replaced the disk", regexp.MustCompile(`ringctl replace-disk`), (*trial).replaceDisk},
}

// restartVictim starts the victim if it does not run, as systemd would.
func (t *trial) restartVictim() {
	o := &t.operator
	for t.err == nil && o.refusal == "" && !t.victim.Running() {
		t.do("starting the victim", func(ctx context.Context) error {
			if o.starts == startsMax {
				o.refusal = t.victim.LastMessage()
				return nil
			}
			o.starts++
			if err := t.victim.Start(ctx); !errors.Is(err, process.ErrEnded) {
				return err
			}
			return nil
		})
	}
}

// bringVictimBack restarts the victim. If that refuses to start, it does what the message says.
func (t *trial) bringVictimBack() {
	for t.restartVictim(); t.err == nil && t.operator.refusal != ""; t.restartVictim() {
		t.do("following the victim's advice", t.followAdvice)
	}
}

func (t *trial) followAdvice(ctx context.Context) error {
	if t.operator.remedy != "" {
		return fmt.Errorf("it still refuses to start: %s", t.operator.refusal)
	}
	for _, remedy := range remedies {
		if match := remedy.advice.FindStringSubmatch(t.operator.refusal); match != nil {
			t.operator = operator{remedy: remedy.name}
			return remedy.follow(t, ctx, match)
		}
	}
	return fmt.Errorf("its refusal does not say what to do: %s", t.operator.refusal)
}

// emptyFile replaces the store's file that the advice names by an empty one.
func (t *trial) emptyFile(_ context.Context, match []string) error {
	path := filepath.Join(t.victim.Dir, "store", match[1])
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	return os.WriteFile(path, nil, 0o600)
}

// moveAside renames the file or directory that the advice names.
func (t *trial) moveAside(_ context.Context, match []string) error {
	path := filepath.Clean(match[1])
	if !strings.HasPrefix(path, t.victim.Dir+"/") {
		return fmt.Errorf("%s is not in its data directory", path)
	}
	return os.Rename(path, filepath.Join(t.victim.Dir, "moved-aside"))
}

// replaceDisk does what "ringctl replace-disk" does, and empties the victim's data directory.
func (t *trial) replaceDisk(ctx context.Context, _ []string) error {
	if err := t.victim.Wipe(""); err != nil {
		return err
	}
	return t.cluster.ConfirmNewDisk(ctx, t.rng, t.victim)
}
