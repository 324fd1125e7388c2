package main

import (
	"bytes"
	"debug/buildinfo"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
)

// build is the programs for one target.
type build struct {
	target   target
	dir      string
	programs []program
}

// program is an executable file, and what the go command has recorded in it.
type program struct {
	file
	info *debug.BuildInfo
}

// readBuild reads the programs in dir.
func readBuild(t target, dir string) (build, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return build{}, err
	}
	b := build{target: t, dir: dir}
	for _, entry := range entries {
		data, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return build{}, err
		}
		info, err := buildinfo.Read(bytes.NewReader(data))
		if err != nil {
			return build{}, fmt.Errorf("%s: %w", entry.Name(), err)
		}
		b.programs = append(b.programs, program{file{entry.Name(), executable, data}, info})
	}
	return b, nil
}

func (b build) files() []file {
	var files []file
	for _, p := range b.programs {
		files = append(files, p.file)
	}
	return files
}

// modules returns the modules that are linked into any of the programs, sorted by path.
func (b build) modules() []*debug.Module {
	var all []*debug.Module
	for _, p := range b.programs {
		all = append(all, p.info.Deps...)
	}
	slices.SortFunc(all, func(a, b *debug.Module) int { return strings.Compare(a.Path, b.Path) })
	return slices.CompactFunc(all, func(a, b *debug.Module) bool { return a.Path == b.Path })
}
