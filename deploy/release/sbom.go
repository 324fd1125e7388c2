package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/url"
	"strings"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

// sbom returns the software bill of materials of b, in the format CycloneDX. It lists the programs, and the
// modules that are linked into each.
func (r *release) sbom(name string, b build) (file, error) {
	stdlib := library("stdlib", strings.TrimPrefix(b.programs[0].info.GoVersion, "go"))
	var components []cdx.Component
	var dependencies []cdx.Dependency
	for _, p := range b.programs {
		components = append(components, cdx.Component{
			BOMRef: p.name, Type: cdx.ComponentTypeApplication, Name: p.name, Version: r.version,
			Hashes: &[]cdx.Hash{{Algorithm: cdx.HashAlgoSHA256, Value: fmt.Sprintf("%x", sha256.Sum256(p.data))}},
		})
		linked := []string{stdlib.BOMRef}
		for _, m := range p.info.Deps {
			linked = append(linked, library(m.Path, m.Version).BOMRef)
		}
		dependencies = append(dependencies, cdx.Dependency{Ref: p.name, Dependencies: &linked})
	}
	components = append(components, stdlib)
	for _, m := range b.modules() {
		components = append(components, library(m.Path, m.Version))
	}

	bom := cdx.NewBOM()
	bom.Components, bom.Dependencies = &components, &dependencies
	bom.Metadata = &cdx.Metadata{
		Timestamp: r.source.committed.Format(time.RFC3339),
		Component: &cdx.Component{Type: cdx.ComponentTypeApplication, Name: b.target.product(), Version: r.version},
	}
	var text bytes.Buffer
	err := cdx.NewBOMEncoder(&text, cdx.BOMFileFormatJSON).SetPretty(true).EncodeVersion(bom, cdx.SpecVersion1_6)
	return file{name + ".cdx.json", readable, text.Bytes()}, err
}

// library describes a Go module. Vulnerability scanners look it up by its package URL.
func library(path, version string) cdx.Component {
	purl := "pkg:golang/" + path + "@" + url.QueryEscape(version)
	return cdx.Component{BOMRef: purl, PackageURL: purl, Type: cdx.ComponentTypeLibrary, Name: path, Version: version}
}
