//go:build box

package kubetest

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/deploy/box"
)

// The S3 server in the box.
const (
	s3Endpoint  = "http://" + box.Address + ":8333"
	backupPlace = "s3://backups/ringd?endpoint=" + s3Endpoint
	accessKey   = "ringd"
	secretKey   = "a-secret-for-tests"
)

var hourly = regexp.MustCompile(`backup_every\W+1h\b`)

// backUpAndRestore follows the manual from an empty Kubernetes to a cluster with backups, loses that cluster, and follows
// the manual to a new one.
func backUpAndRestore(t *testing.T, c *cluster) {
	c.prepareBackups(t)
	c.follow(t, "Installing", 5)
	w := c.write(t, c.access(t).allRoutes(t))
	c.check(t, 3)
	if settings := c.run(t, "kubectl exec ringd-0 -- ringctl settings"); !hourly.MatchString(settings) {
		t.Errorf("the backups are not hourly:\n%s", settings)
	}
	c.awaitBackup(t, time.Time{})

	w.awaitWrites(t, 25)
	w.stop()
	written := time.Now()
	c.run(t, "kubectl exec ringd-0 -- ringctl settings set backup_every 10s") // the test can't wait for an hour
	c.awaitBackup(t, written)
	c.switchOff(t, "kubectl delete namespace ringd --wait=false")
	c.run(t, "kubectl delete namespace ringd --ignore-not-found")

	c.follow(t, "Restoring into a new cluster", 3)
	c.settle(t, 3)
	w.expectValues(t, c.access(t).allRoutes(t))
}

// prepareBackups gives the operator an empty bucket, and the file credentials.
func (c *cluster) prepareBackups(t *testing.T) {
	c.node.startS3(t)
	credentials := fmt.Sprintf("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n", accessKey, secretKey)
	c.node.WriteFile(t, c.home()+"/credentials", []byte(credentials), 0o600)
}

// awaitBackup waits until a backup is listed that began after a time.
func (c *cluster) awaitBackup(t *testing.T, after time.Time) {
	t.Helper()
	type backup struct{ Started time.Time }
	patiently.For(t, "the cluster has made a backup", func(ctx context.Context) error {
		out, err := c.shell(ctx, "kubectl exec ringd-0 -- ringctl backup list --output=json 2>/dev/null") // stderr has a note
		if err != nil {
			return err
		}
		var list struct{ Backups []backup }
		if err := json.Unmarshal([]byte(out), &list); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		if !slices.ContainsFunc(list.Backups, func(b backup) bool { return b.Started.After(after) }) {
			return fmt.Errorf("the list is %s", out)
		}
		return nil
	})
}

// startS3 runs SeaweedFS until the test ends, and makes the bucket.
func (n *node) startS3(t *testing.T) {
	const dir = box.Disk + "/s3"
	n.Run(t, "mkdir", dir)
	n.serve(t, "weed", "server", "-dir="+dir, "-ip=127.0.0.1", "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=20",
		"-s3", "-s3.ip.bind="+box.Address, "-s3.config="+n.configure(t, "s3.json", "ACCESS_KEY", accessKey, "SECRET_KEY", secretKey))
	t.Cleanup(func() {
		// A unit that has failed to stop cleanly would keep its name from the next scenario.
		n.Run(t, "sh", "-ec", "systemctl stop node-weed; systemctl reset-failed; rm -r "+dir)
	})
	n.await(t, "curl", "--fail", "--silent", "--show-error", "--request", "PUT", "--user", accessKey+":"+secretKey,
		"--aws-sigv4", "aws:amz:us-east-1:s3", "--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD", s3Endpoint+"/backups")
}
