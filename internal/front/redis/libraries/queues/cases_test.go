package queues

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestBullMQCases runs programs/bullmq_cases.js on ringd, for each chosen database of BullMQ.
func TestBullMQCases(t *testing.T) {
	if !slices.Contains(strings.Split(*chosenStores, ","), "ringd") {
		t.Skip("ringd is not among the stores")
	}
	prefixes := map[string]string{"bullmq": "{bull}", "bullmq-16": "bull"}
	for _, l := range chosenLibraries(t) {
		if prefixes[l.name] == "" {
			continue
		}
		t.Run(l.name, func(t *testing.T) {
			servers := startRingd(t).servers()
			for i, name := range []string{"cleanup", "delayed", "large"} {
				t.Run(name, func(t *testing.T) {
					ctx, cancel := context.WithTimeout(t.Context(), stallMax)
					defer cancel()
					url := fmt.Sprintf("redis://%s/%d", servers[i%len(servers)], l.database)
					must(t, command(ctx, newLog(t, name), "node", "programs/bullmq_cases.js", name, url, prefixes[l.name]).Run())
				})
			}
		})
	}
}
