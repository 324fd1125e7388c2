package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
)

// options are the flags.
type options struct {
	repository, commit, targets, maintainer, out string
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("release: ")
	var o options
	flag.StringVar(&o.repository, "repository", "..", "root of the git repository")
	flag.StringVar(&o.commit, "commit", "HEAD", "commit or tag to build")
	flag.StringVar(&o.targets, "targets", allTargets, "systems to build for, with commas")
	flag.StringVar(&o.maintainer, "maintainer", "unknown", `maintainer of the packages, as "NAME <ADDRESS>"`)
	flag.StringVar(&o.out, "out", "../dist", "directory to create")
	flag.Parse()
	if flag.NArg() > 0 {
		log.Fatalf("%q is no flag: see -help", flag.Arg(0))
	}
	if err := run(o); err != nil {
		log.Fatal(err)
	}
}

func run(o options) error {
	targets, err := parseTargets(o.targets)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "ringd-release-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	src, err := checkOut(o.repository, o.commit, filepath.Join(work, "source"))
	if err != nil {
		return err
	}
	if err := os.Mkdir(o.out, 0o755); err != nil {
		return err
	}
	builds := make(map[target]build)
	for _, t := range append([]target{host}, targets...) {
		if _, done := builds[t]; done {
			continue
		}
		log.Printf("building for %s", t)
		builds[t], err = src.compile(t, filepath.Join(work, t.String()))
		if err != nil {
			return err
		}
	}
	r, err := newRelease(o, src, builds[host])
	if err != nil {
		return err
	}
	for _, t := range targets {
		if err := r.write(builds[t]); err != nil {
			return fmt.Errorf("packing for %s: %w", t, err)
		}
	}
	if err := r.writeChart(); err != nil {
		return fmt.Errorf("packing the chart: %w", err)
	}
	if err := r.writeLibraries(); err != nil {
		return fmt.Errorf("packing the client libraries: %w", err)
	}
	if err := writeChecksums(o.out); err != nil {
		return err
	}
	log.Printf("ringd %s is in %s", r.version, o.out)
	return nil
}
