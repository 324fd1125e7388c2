// Package run makes one run: a cluster, clients that work on it, nemeses that break it, and a verdict.
// A directory holds all of it.
package run

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/jepsen/internal/nemesis"
	"github.com/ringd/ringd/jepsen/internal/workload"
)

// Config describes a run. One process passes it to another as JSON.
type Config struct {
	Workload string
	Nemesis  string // a mix, "a,b,c"; "none" breaks nothing
	Time     time.Duration
	Seed     uint64
	// Ringd is the path of the tested binary.
	Ringd string
	// Ringctl is the path of ringctl, if the workload needs it.
	Ringctl string
	// Commit is the commit of the binary, if the harness built it.
	Commit string
	// Dir is the run's directory. It must not exist yet.
	Dir string
	// Keep keeps the members' data directories even if the run passes.
	Keep bool
	// Members is how many members the cluster begins with, and Clients how many clients work on it.
	Members, Clients int
	// PerSecond limits how many operations begin in a second. The default is high enough that every
	// fault meets many operations, and low enough for the checkers and for a small machine.
	PerSecond int
	// Whole is the timeout for each final phase, such as the cluster's recovery or the final reads. It
	// is generous, because a member may have gigabytes to restore.
	Whole time.Duration
	// Network is the base name of the run's network. If it is empty, the members are on loopback.
	Network string
	// Command is the command line, for the records.
	Command []string
}

// DefaultConfig returns the values that most runs share.
func DefaultConfig() Config {
	return Config{Nemesis: "none", Time: time.Minute, Members: 5, Clients: 10, PerSecond: 400, Whole: 3 * time.Minute}
}

const (
	timeMin, timeMax       = 5 * time.Second, 24 * time.Hour
	membersMin, membersMax = 3, 20
	clientsMax             = 1000
)

// Validate returns an error that says what is wrong and what to use instead. loopback is set for a run
// without a network.
func (c Config) Validate(loopback bool) error {
	if _, err := workloadNamed(c.Workload); err != nil {
		return err
	}
	list, err := nemesis.Parse(c.Nemesis)
	if err != nil {
		return err
	}
	for _, n := range list {
		if missing := n.Missing(loopback); missing != "" {
			return fmt.Errorf("nemesis %s needs %s", n.Name, missing)
		}
	}
	switch {
	case c.Time < timeMin || c.Time > timeMax:
		return fmt.Errorf("--time is %v: use %v to %v", c.Time, timeMin, timeMax)
	case c.Whole <= 0:
		return fmt.Errorf("--whole-within is %v: use a time above 0", c.Whole)
	case c.Members < membersMin || c.Members > membersMax:
		return fmt.Errorf("--members is %d: use %d to %d", c.Members, membersMin, membersMax)
	case c.Clients < 1 || c.Clients > clientsMax:
		return fmt.Errorf("--clients is %d: use 1 to %d", c.Clients, clientsMax)
	case c.PerSecond < 0:
		return fmt.Errorf("--rate is %d: use operations per second, or 0 for no limit", c.PerSecond)
	case c.Dir == "":
		return errors.New("a run needs a directory")
	}
	return nil
}

// Program returns the import path of the program that the members run.
func (c Config) Program() (string, error) {
	w, err := workloadNamed(c.Workload)
	if err != nil {
		return "", err
	}
	return workload.Program(w), nil
}

// NeedsRingctl reports whether the workload runs ringctl.
func (c Config) NeedsRingctl() bool {
	w, err := workloadNamed(c.Workload)
	return err == nil && workload.NeedsRingctl(w)
}

func workloadNamed(name string) (workload.Workload, error) {
	all := workload.All()
	i := slices.IndexFunc(all, func(w workload.Workload) bool { return w.Name() == name })
	if i < 0 {
		return nil, fmt.Errorf("there is no workload %q: \"jepsen list\" names them", name)
	}
	return all[i], nil
}
