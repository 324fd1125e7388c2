package main

import (
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// manualPatterns match the manual's pages, and the files that it tells users to take. They keep their
// paths, because messages and alerts name pages as in docs/runbook.md.
var manualPatterns = []string{
	"docs/*.*", "api/ringd/v1/*.proto", "deploy/monitoring/*", "deploy/proxy/haproxy.cfg", "deploy/proxy/nginx.conf",
}

// manual returns the manual as Markdown, and below html/ as a site.
func (s source) manual() ([]file, error) {
	root := os.DirFS(s.dir)
	var pages []file
	for _, pattern := range manualPatterns {
		names, err := fs.Glob(root, pattern)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			data, err := fs.ReadFile(root, name)
			if err != nil {
				return nil, err
			}
			pages = append(pages, file{name, readable, data})
		}
	}
	site, err := s.site()
	if err != nil {
		return nil, fmt.Errorf("building the manual: %w", err)
	}
	return slices.Concat(pages, under("html", site)), nil
}

// site returns what "make site" builds. It returns nothing without MkDocs, or for a commit that has no site.
func (s source) site() ([]file, error) {
	if _, err := os.Stat(filepath.Join(s.dir, "mkdocs.yml")); err != nil {
		return nil, nil
	}
	if _, err := exec.LookPath("mkdocs"); err != nil {
		log.Print("mkdocs is not installed: the release gets the manual only as Markdown")
		return nil, nil
	}
	dir, err := os.MkdirTemp("", "ringd-site-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if _, err := output(exec.Command("make", "-C", s.dir, "site", "SITE="+dir)); err != nil {
		return nil, err
	}
	return readFiles(os.DirFS(dir))
}
