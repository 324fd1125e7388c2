package backingup

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// NewHeader reads the cluster's configuration into the header of a first, full backup.
func NewHeader(ctx context.Context, c *client.Client) (backupfile.Header, error) {
	h := backupfile.Header{
		ID:       rand.Text(),
		Number:   1,
		Started:  time.Now().UTC().Truncate(time.Second),
		Settings: make(map[string]string),
	}
	accounts, err := c.Accounts().ExportAccounts(ctx, &ringdv1.ExportAccountsRequest{})
	if err != nil {
		return h, fmt.Errorf("reading the users: %w", err)
	}
	h.Accounts = accounts.Accounts
	h.AccountsOn = accounts.Enabled
	status, err := c.Admin().Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		return h, err
	}
	h.Cluster = status.ClusterId
	h.Partitions = status.Partitions
	if err := readLatestConfiguration(ctx, c, status.Members, &h); err != nil {
		return h, err
	}
	h.Groups = readGroups(ctx, c, h.BucketTypes)
	return h, nil
}

// LeaveOut removes bucket types from h: the skipped types, the type that stores the positions of
// feed groups, and the type that stores Redis pages, which are backed up with their keys. It
// reports whether any type is left.
func LeaveOut(h *backupfile.Header, skipped []string) bool {
	h.BucketTypes = slices.DeleteFunc(h.BucketTypes, func(t *ringdv1.BucketType) bool {
		isSkipped := slices.Contains(skipped, t.Name)
		if isSkipped {
			h.Skipped = append(h.Skipped, t.Name)
		}
		return isSkipped || records.IsFeedGroups(t) || redisrecord.IsPagesType(t)
	})
	slices.Sort(h.Skipped)
	return len(h.BucketTypes) > 0
}

func readLatestConfiguration(
	ctx context.Context, c *client.Client, members []*ringdv1.Member, h *backupfile.Header,
) error {
	// Prefer the raft leader, whose list includes even the most recently created bucket types. Without
	// a leader, fall back on any member.
	for _, m := range members {
		if m.Raft == "leader" && readConfiguration(ctx, c.AdminOf(m.Id), h) == nil {
			return nil
		}
	}
	return readConfiguration(ctx, c.Admin(), h)
}

// configurationWithin is the timeout for reading the configuration from one member.
const configurationWithin = 10 * time.Second

func readConfiguration(ctx context.Context, admin ringdv1.AdminClient, h *backupfile.Header) error {
	ctx, cancel := context.WithTimeout(ctx, configurationWithin)
	defer cancel()
	types, err := admin.ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
	if err != nil {
		return err
	}
	h.BucketTypes = types.BucketTypes
	for _, t := range h.BucketTypes {
		if !records.HasFeed(t) {
			t.FeedRetention = nil // ringctl releases that predate feeds reject a header with this field
		}
	}
	ring, err := admin.Ring(ctx, &ringdv1.RingRequest{Partition: new(uint32)})
	if err != nil {
		return err
	}
	h.Seed = ring.Seed
	h.TypeSeeds = make(map[string]uint64)
	maps.Copy(h.TypeSeeds, ring.TypeSeeds)
	settings, err := admin.GetSettings(ctx, &ringdv1.GetSettingsRequest{})
	for _, s := range settings.GetSettings() {
		if s.Value != s.DefaultValue {
			h.Settings[s.Name] = s.Value
		}
	}
	return err
}
