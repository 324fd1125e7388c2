package deploy

import (
	"bytes"
	"context"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestInstalledConfigurationFormsNoCluster(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add("host1", "--config=linux/ringd.yaml")
	var log bytes.Buffer
	member := s.members[0]
	member.Output = &log
	must(t, member.Begin())
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	err := member.Serving(ctx)
	member.Kill()
	if err == nil || !strings.Contains(log.String(), "--join") {
		t.Errorf("ringd should refuse to start, and name what is missing: %v\n%s", err, &log)
	}
}

func TestUncommentedConfigurationFormsACluster(t *testing.T) {
	t.Parallel()
	installed, err := os.ReadFile("linux/ringd.yaml")
	must(t, err)
	edited := regexp.MustCompile(`(?m)^#([a-z])`).ReplaceAllString(string(installed), "$1")
	s := newSite(t)
	s.writeFile("/etc/ringd/ringd.yaml", strings.ReplaceAll(edited, ": /", ": "+s.root+"/"))
	s.writeCertificate("/etc/ringd/tls", "host*", "ringd")
	s.writePassword("/etc/ringd/admin-password")
	must(t, os.MkdirAll(s.root+"/mnt/backups", 0o700))
	_, err = s.ringctl("backup", "init", s.root+"/mnt/backups", "--key-file", s.root+"/etc/ringd/backup.key")
	must(t, err)
	s.setenv("RINGCTL_TLS_CA", "/etc/ringd/tls/ca.crt")
	s.setenv("RINGCTL_USER", "admin")
	s.setenv("RINGCTL_PASSWORD_FILE", "/etc/ringd/admin-password")
	for _, name := range []string{"host1", "host2", "host3"} {
		s.add(name, "--config=/etc/ringd/ringd.yaml", "--redis=127.0.0.1:0", "--redis-sentinel=127.0.0.1:0")
	}
	s.start()
	s.checkServes()
}
