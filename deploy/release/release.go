package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// release has what the files for all targets share.
type release struct {
	options
	source  source
	version string
	help    []file // man pages and completion scripts, named as below /usr/share
	manual  []file
}

// newRelease takes the version and the man pages from programs that run on this machine.
func newRelease(o options, src source, native build) (*release, error) {
	manual, err := src.manual()
	if err != nil {
		return nil, err
	}
	r := &release{options: o, source: src, version: src.version(native.programs[0].info), manual: manual}
	for _, p := range native.programs {
		root := command{program: filepath.Join(native.dir, p.name), summary: summaries[p.name]}
		pages, err := r.manPages(root)
		if err != nil {
			return nil, err
		}
		scripts, err := root.completions()
		if err != nil {
			return nil, err
		}
		r.help = slices.Concat(r.help, pages, scripts)
	}
	return r, nil
}

// write writes all files for one target.
func (r *release) write(b build) error {
	name := fmt.Sprintf("%s_%s_%s", b.target.product(), r.version, b.target)
	licenses, err := r.source.licenses(b)
	if err != nil {
		return err
	}
	documents := slices.Concat(licenses, r.manual)
	archive, err := r.archive(name, b.target, slices.Concat(b.files(), documents))
	if err != nil {
		return err
	}
	sbom, err := r.sbom(name, b)
	if err != nil {
		return err
	}
	if err := writeFiles(r.out, archive, sbom); err != nil {
		return err
	}
	if !b.target.runsMembers() {
		return nil
	}
	if err := r.writeImage(b, licenses); err != nil {
		return err
	}
	return r.writePackages(b.target, slices.Concat(
		under("usr/bin", b.files()), under("usr/share", r.help), under(docDir, documents)))
}

// writeImage writes the context for deploy/Dockerfile. An image without a shell can't create
// directories, so the context has an empty one to copy.
func (r *release) writeImage(b build, licenses []file) error {
	image := filepath.Join(r.out, "image")
	if err := os.MkdirAll(filepath.Join(image, "empty"), 0o755); err != nil {
		return err
	}
	return writeFiles(filepath.Join(image, b.target.arch),
		slices.Concat(under("bin", b.files()), under("licenses", licenses), []file{publicRoots()})...)
}
