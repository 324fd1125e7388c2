package backups_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/backup/objects"
	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/s3test"
	"github.com/ringd/ringd/internal/testing/wait"
)

// backupsOnPage returns the status of the backups, as the web page of m gets it.
func backupsOnPage(ctx context.Context, m *membertest.Member) (*ringdv1.BackupStatus, error) {
	url := "http://" + m.Endpoints().HTTP + "/ui/rpc/ringd.v1.Monitor/Overview"
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader("{}"))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	var overview ringdv1.OverviewResponse
	err = protojson.Unmarshal(body, &overview)
	return overview.GetHealth().GetBackups(), err
}

func TestThePageGetsTheStateOfBackupsToS3(t *testing.T) {
	t.Parallel()
	store := s3test.Start(t)
	place := vault.Config{
		Location:    store.URL(s3test.Bucket, "shop"),
		KeyFile:     newBackupKey(t),
		Credentials: objects.Credentials{File: store.CredentialsFile},
	}
	v, err := vault.Open(place)
	expect.NoError(t, err)
	defer v.Close()
	expect.NoError(t, expect.ErrOf(v.Mark(t.Context())))
	m := membertest.StartAlone(t, func(c *member.Config) {
		c.BackupTo = place.Location
		c.BackupKeyFile = place.KeyFile
		c.BackupCredentialsFile = store.CredentialsFile
	})
	c := &membertest.Cluster{Members: []*membertest.Member{m}}
	c.Set(t, func(s *state.Settings) { s.BackupEvery = time.Second })
	await := func(what string, holds func(*ringdv1.BackupStatus) bool) (b *ringdv1.BackupStatus) {
		t.Helper()
		wait.For(t, what, func(ctx context.Context) (err error) {
			b, err = backupsOnPage(ctx, m)
			if err == nil && !holds(b) {
				err = fmt.Errorf("the status is %v", b)
			}
			return err
		})
		return b
	}

	good := await("a backup on schedule", func(b *ringdv1.BackupStatus) bool {
		return b.GetLast().GetNumber() > 0 && b.Every.AsDuration() == time.Second && b.Error == ""
	})
	expect.Equal(t, "the place, without its options", good.Last.Place, "s3://backups/shop")
	expect.Equal(t, "the backup has a size", good.Last.SizeBytes > 0, true)

	store.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		s3test.Refuse(w, http.StatusForbidden, "AccessDenied")
		return true
	})
	failed := await("the store's refusal", func(b *ringdv1.BackupStatus) bool { return strings.Contains(b.GetError(), "the credentials are wrong") })
	expect.Equal(t, "the last good backup stays", failed.Last.GetNumber() >= good.Last.Number, true)

	store.Intercept(nil)
	await("a further backup", func(b *ringdv1.BackupStatus) bool {
		return b.GetLast().GetNumber() > failed.Last.Number && b.Error == ""
	})
}
