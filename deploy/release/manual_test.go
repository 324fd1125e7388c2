package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// namedPages returns the pages that the programs, the alerts, the dashboard and the chart name, some with an anchor.
func namedPages(t *testing.T) map[string]bool {
	const grep = `git grep -hoE '(docs/|More: +")[a-z-]+\.md(#[a-z0-9_-]+)?' -- '*.go' '*.proto' deploy ':!*_test.go'`
	named := make(map[string]bool)
	for _, name := range regexp.MustCompile(`[a-z-]+\.md.*`).FindAllString(shell(t, "../..", grep), -1) {
		named["docs/"+name] = true
	}
	for _, known := range []string{"docs/runbook.md#disk_low", "docs/sizing.md", "docs/sites.md#losing-a-site"} {
		if !named[known] {
			t.Fatalf("the search has missed %s", known)
		}
	}
	return named
}

// checkManual checks that the Debian package in dir has each page that the product names.
func checkManual(t *testing.T, dir string) {
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		t.Skip("needs dpkg-deb")
	}
	root := t.TempDir()
	shell(t, dir, "dpkg-deb --extract *.deb '"+root+"'")
	named := namedPages(t)
	for name := range named {
		page, _, _ := strings.Cut(name, "#")
		if _, err := os.Stat(filepath.Join(root, "usr/share/doc/ringd", page)); err != nil {
			t.Errorf("the package lacks %s", page)
		}
	}
	if _, err := exec.LookPath("mkdocs"); err != nil {
		t.Skip("the HTML pages need mkdocs")
	}
	for name := range named {
		page, anchor, hasAnchor := strings.Cut(strings.Replace(name, ".md", ".html", 1), "#")
		html, err := os.ReadFile(filepath.Join(root, "usr/share/doc/ringd/html", page))
		if err != nil || hasAnchor && !strings.Contains(string(html), ` id="`+anchor+`"`) {
			t.Errorf("the package's site lacks %s", name)
		}
	}
}
