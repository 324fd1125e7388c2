package links

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

// A page is what a Markdown file links to, and what can be linked to in it.
type page struct {
	// links are the destinations of links and images, as they are written.
	links   []string
	anchors map[string]bool
}

var markdown = goldmark.New(goldmark.WithExtensions(extension.Table)).Parser()

func parsePage(source []byte) page {
	p := page{anchors: make(map[string]bool)}
	visit(markdown.Parse(text.NewReader(source)), func(n ast.Node) {
		switch n := n.(type) {
		case *ast.Link:
			p.links = append(p.links, string(n.Destination))
		case *ast.Image:
			p.links = append(p.links, string(n.Destination))
		case *ast.Heading:
			p.addAnchor(plainText(n, source))
		}
	})
	return p
}

// addAnchor adds the anchor of a heading. GitHub numbers the headings that repeat an earlier one.
func (p page) addAnchor(heading string) {
	anchor := anchorOf(heading)
	for i := 1; p.anchors[anchor]; i++ {
		anchor = fmt.Sprintf("%s-%d", anchorOf(heading), i)
	}
	p.anchors[anchor] = true
}

var punctuation = regexp.MustCompile(`[^\pL\pM\pN_ -]`)

// anchorOf returns the anchor that GitHub gives to the first heading with this text.
func anchorOf(heading string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}

// plainText returns the text of a node without its markup.
func plainText(node ast.Node, source []byte) string {
	var b strings.Builder
	visit(node, func(n ast.Node) {
		if t, ok := n.(*ast.Text); ok {
			b.Write(t.Value(source))
		}
	})
	return b.String()
}

// visit calls f for a node and for all nodes below it, in the order of the text.
func visit(node ast.Node, f func(ast.Node)) {
	f(node)
	for child := node.FirstChild(); child != nil; child = child.NextSibling() {
		visit(child, f)
	}
}
