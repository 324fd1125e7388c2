package main

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
)

const allTargets = "linux/amd64,linux/arm64,darwin/amd64,darwin/arm64,windows/amd64"

// target is a system for which programs are built, named as by GOOS and GOARCH.
type target struct{ os, arch string }

// host is this machine. Its programs are always built, because they print the manual pages.
var host = target{runtime.GOOS, runtime.GOARCH}

func parseTargets(list string) ([]target, error) {
	var targets []target
	for name := range strings.SplitSeq(list, ",") {
		if !slices.Contains(strings.Split(allTargets, ","), name) {
			return nil, fmt.Errorf("there is no target %q: choose from %s", name, allTargets)
		}
		os, arch, _ := strings.Cut(name, "/")
		targets = append(targets, target{os, arch})
	}
	if !host.runsMembers() {
		return nil, fmt.Errorf("ringd does not run on %s, and has to print its manual pages: build on Linux", host.os)
	}
	return targets, nil
}

func (t target) String() string { return t.os + "_" + t.arch }

// runsMembers reports whether ringd is built for t. Other targets get only ringctl.
func (t target) runsMembers() bool { return t.os == "linux" }

// packages returns the Go packages of t's programs.
func (t target) packages() []string {
	if t.runsMembers() {
		return []string{"./cmd/ringctl", "./cmd/ringd"}
	}
	return []string{"./cmd/ringctl"}
}

// product returns the name with which t's files begin.
func (t target) product() string {
	if t.runsMembers() {
		return "ringd"
	}
	return "ringctl"
}
