package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var chartVersion = regexp.MustCompile(`(?m)^version: .*$`)

// writeChart writes the Helm chart as "helm package" would, with the release's version. Earlier releases have no chart.
func (r *release) writeChart() error {
	version := strings.ReplaceAll(r.version, "~", "-") // Helm requires a semantic version.
	charts := os.DirFS(filepath.Join(r.source.dir, "deploy/helm"))
	if _, err := fs.Stat(charts, "ringd"); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var files []file
	err := fs.WalkDir(charts, "ringd", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(charts, name)
		if name == "ringd/Chart.yaml" {
			data = chartVersion.ReplaceAllLiteral(data, []byte("version: "+version))
		}
		files = append(files, file{name, readable, data})
		return err
	})
	if err != nil {
		return err
	}
	packed, err := packTar(files, r.source.committed)
	if err != nil {
		return err
	}
	return writeFiles(r.out, file{"ringd-" + version + ".tgz", readable, packed})
}
