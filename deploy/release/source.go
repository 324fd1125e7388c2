package main

import (
	"bytes"
	"fmt"
	"log"
	"os"
	"os/exec"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/base/version"
	"github.com/ringd/ringd/internal/testing/released"
)

// source is a directory with the files of one commit.
type source struct {
	dir       string
	committed time.Time
}

// checkOut clones a commit of the repository into dir. The clone has the tags, from which the go
// command derives the version.
func checkOut(repository, commit, dir string) (source, error) {
	found, err := git(repository, "log", "-1", "--no-show-signature", "--format=%H %ct", commit, "--")
	if err != nil {
		return source{}, err
	}
	hash, unixTime, _ := strings.Cut(found, " ")
	seconds, err := strconv.ParseInt(unixTime, 10, 64)
	if err != nil {
		return source{}, fmt.Errorf("time of commit %s: %w", commit, err)
	}
	if changes, _ := git(repository, "status", "--porcelain"); changes != "" {
		log.Printf("the programs are built from commit %.7s, without the uncommitted changes", hash)
	}
	if _, err := git(repository, "clone", "--no-checkout", "--config", "core.autocrlf=false", ".", dir); err != nil {
		return source{}, err
	}
	_, err = git(dir, "checkout", "--detach", hash)
	return source{dir, time.Unix(seconds, 0).UTC()}, err
}

// version returns the version of a program that was built from s. Without a tag, version.Of assumes
// the release of the working tree, so the commit of an earlier release gets that release's number.
func (s source) version(info *debug.BuildInfo) string {
	v := version.Of(info)
	suffix, hasBase := strings.CutPrefix(v, version.Base+"+")
	number, isReleased := released.NumberOf(s.dir, "HEAD")
	if hasBase && isReleased {
		return number + "+" + suffix
	}
	return v
}

// compile builds static programs for t in dir.
func (s source) compile(t target, dir string) (build, error) {
	cmd := exec.Command("go", "build", "-C", s.dir, "-trimpath", "-ldflags=-s -w", "-o", dir+"/")
	cmd.Args = append(cmd.Args, t.packages()...)
	// These replace settings of this machine that would change the result.
	cmd.Env = append(os.Environ(), "GOOS="+t.os, "GOARCH="+t.arch, "CGO_ENABLED=0",
		"GOFLAGS=-buildvcs=true", "GOWORK=off", "GOAMD64=v1", "GOARM64=v8.0")
	if _, err := output(cmd); err != nil {
		return build{}, err
	}
	return readBuild(t, dir)
}

func git(dir string, args ...string) (string, error) {
	return output(exec.Command("git", append([]string{"-C", dir}, args...)...))
}

// output runs cmd and returns what it prints, without the last line break. An error includes cmd's message.
func output(cmd *exec.Cmd) (string, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}
