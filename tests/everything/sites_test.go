package everything

import (
	"path/filepath"
	"strings"

	"github.com/ringd/ringd/internal/testing/proctest"
)

// moveToNewSite changes the number of partitions as docs/sites.md says: by a link, and by a backup for the data of
// services and of Redis' clients.
func moveToNewSite(w *world) {
	old := *w
	w.startCluster(3, 16, "--hash-seed", strings.TrimSpace(string(old.pipe(nil, "site", "seed"))))
	w.createAccounts()
	var linked, homes, restored []string
	for _, f := range features {
		switch {
		case f.grantType == "calls", f.bucketType == "redis":
			restored = append(restored, f.bucketType)
		case strings.Contains(f.create, "--strict"), strings.Contains(f.create, "counter"):
			linked, homes = append(linked, f.bucketType), append(homes, f.bucketType)
		default:
			linked = append(linked, f.bucketType)
		}
	}
	w.agree("site", "link", "old", strings.Join(old.Addrs(), ","), "--bucket-type", strings.Join(linked, ","), "--site-tls-dir", w.ca.ClientDir("admin"))
	for _, f := range features {
		w.allow(f)
	}
	for _, name := range homes {
		old.agree("site", "demote", name, "--yes")
	}
	w.ctl("site", "status", "--wait", (2 * proctest.Within).String())
	w.ctl("site", "verify")
	for _, name := range homes {
		w.agree("site", "promote", name, "--yes")
	}
	backup := w.t.TempDir()
	old.ctl("backup", backup)
	for _, name := range restored {
		w.ctl("restore", filepath.Join(backup, "000001-full.ringbackup"), "--bucket-type", name)
	}
	w.ctl("site", "unlink", "old")
	for _, m := range old.Members {
		m.Kill()
	}
	w.isAnotherCluster = true
	w.connect()
	restartGroups(w)
}

// restartGroups has the groups of feeds read from the start. A link does not carry groups, so the new site can't tell their
// readers that they have lost their place.
func restartGroups(w *world) {
	for _, u := range w.usages {
		if reader, ok := u.(*feed); ok && reader.group != "" {
			reader.dropCopy()
			reader.remark = "begun anew"
		}
	}
}
