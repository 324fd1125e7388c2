package main

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"
)

func TestStoryIsAsInTheReadme(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cluster, err := startCluster(ctx, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	var out strings.Builder
	if err := play(ctx, cluster, &out); err != nil {
		t.Fatalf("%v, after:\n%s", err, &out)
	}
	readme, err := os.ReadFile("README.md")
	if err != nil || !strings.Contains(string(readme), "```text\n"+out.String()+"```") {
		t.Errorf("README.md (%v) does not show this story:\n%s", err, &out)
	}
}
