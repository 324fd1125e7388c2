package command

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/wait"
)

// settles runs a command until it ends with a code, and returns all that it has printed. On a busy machine, a reader may
// have failed to leave its group, which then can't be deleted for some seconds.
func (e embedded) settles(want exit.Code, line string) (printed string) {
	e.t.Helper()
	var code exit.Code
	wait.Holds(func() bool {
		var out, errOut string
		code, out, errOut = e.run(words(line)...)
		printed += out + errOut
		return code == want || code == exit.OK
	})
	if code != want {
		e.t.Fatalf("ringctl %s: exit code %d, want %d\n%s", line, code, want, printed)
	}
	return printed
}

func (e embedded) matches(pattern string, want exit.Code, line string) {
	e.t.Helper()
	if printed := e.settles(want, line); !regexp.MustCompile(pattern).MatchString(strings.ReplaceAll(printed, "│", "")) {
		e.t.Errorf("ringctl %s prints\n%s\nwant %s", line, printed, pattern)
	}
}

func TestGroupLearnsThatItsTypeWasDeleted(t *testing.T) {
	t.Parallel()
	e := startEmbedded(t, devcluster.Alike(1))
	const inGroup = "changes shop --group g --bucket-type orders"
	e.ok(words("bucket-type create orders --feed")...)
	e.ok(words("put shop old v --bucket-type orders")...)
	e.matches("old\tv", exit.OK, inGroup)
	e.ok(words("bucket-type delete orders --yes")...)
	e.settles(exit.OK, "bucket-type create orders --feed")
	e.ok(words("put shop new v --bucket-type orders")...)
	e.matches("its bucket type was deleted with all its keys: drop what", exit.Precondition, inGroup)
	e.settles(exit.OK, inGroup+" --delete-group")
	e.matches("new\tv", exit.OK, inGroup)

	e.fails(exit.NotFound, "no user", words("groups assign shop --group g --bucket-type orders --to ann")...)
}

func TestGroupsAfterRestores(t *testing.T) {
	t.Parallel()
	lost, fresh, dir := startEmbedded(t, devcluster.Alike(1)), startEmbedded(t, devcluster.Alike(1)), t.TempDir()
	inGroup := func(bucketType, name string) string {
		return "changes shop --group " + name + " --bucket-type " + bucketType
	}
	lost.prints("there is no group whose bucket you may read\n", "groups")
	for _, name := range []string{"by-type", "by-bucket", "early", "spared", "whole", "unread"} {
		lost.ok(words("bucket-type create --strict --feed", name)...)
		if name != "unread" {
			lost.settles(exit.OK, inGroup(name, "g")+" --from now")
		}
		lost.ok(words("put shop k v --bucket-type", name)...)
	}
	lost.matches(`by-type +shop +g +\d +\w+ +2[34]h\w+`, exit.OK, "groups")
	lost.matches(`"bucket_type": *"whole"`, exit.OK, "groups -o json")
	lost.ok(words("backup", dir)...)

	t.Run("the same cluster", func(t *testing.T) {
		e := lost.sub(t)
		e.ok(words("put shop k changed --bucket-type whole")...)
		e.matches("k\tchanged", exit.OK, inGroup("whole", "g"))
		e.ok(words("restore --overwrite", dir)...)
		e.matches("k\tv", exit.OK, inGroup("whole", "g"))
	})
	beginsAnew := func(e embedded, bucketType string) {
		e.t.Helper()
		e.matches(`group "g" may have missed changes, because its bucket type was restored`, exit.Precondition, inGroup(bucketType, "g")+" --from now")
		e.settles(exit.OK, inGroup(bucketType, "g")+" --delete-group")
		e.matches("k\tv", exit.OK, inGroup(bucketType, "g"))
	}
	t.Run("one bucket type", func(t *testing.T) {
		e := fresh.sub(t)
		e.matches("1 groups of bucket type by-type have lost their positions", exit.OK, "restore --bucket-type by-type "+dir)
		e.matches(`by-type +shop +g +0 +- +- +its bucket type was restored`, exit.OK, "groups")
		beginsAnew(e, "by-type")
		e.matches("k\tv", exit.OK, inGroup("by-type", "new"))
	})
	t.Run("one bucket", func(t *testing.T) {
		e := fresh.sub(t)
		e.ok(words("restore --bucket-type by-bucket --bucket shop", dir, e.originOf(dir))...)
		beginsAnew(e, "by-bucket")
		e.ok(words("bucket-type create spared --strict --feed")...)
		e.settles(exit.OK, inGroup("spared", "g"))
		e.ok(words("restore --bucket-type spared --bucket shop", dir, e.originOf(dir))...)
		e.matches("k\tv", exit.OK, inGroup("spared", "g"))
	})
	t.Run("everything", func(t *testing.T) {
		e := fresh.sub(t)
		e.ok(words("bucket-type create early --strict --feed")...)
		e.settles(exit.OK, inGroup("early", "g")+" --from now") // its reader has come before the restore
		e.ok(words("restore --overwrite", dir, e.originOf(dir))...)
		beginsAnew(e, "whole")
		beginsAnew(e, "early")
		e.settles(exit.OK, inGroup("by-type", "g"))
		e.matches("k\tv", exit.OK, inGroup("unread", "g"))
	})
	// The file is from a release whose backups name no groups. Its bucket type "old" has a feed, and the key shop/k.
	t.Run("a backup without groups", func(t *testing.T) {
		e, old, later := fresh.sub(t), t.TempDir(), t.TempDir()
		file, err := os.ReadFile("testdata/without-groups.ringbackup")
		must(err)
		write(t, filepath.Join(old, "000001-full.ringbackup"), string(file))
		e.matches("each group is refused once", exit.OK, "restore "+old+" "+e.originOf(old))
		beginsAnew(e, "old")
		e.matches("admit-new", exit.Precondition, inGroup("old", "new"))
		e.matches("bucket type old was restored, and refuses new groups", exit.OK, "groups")

		e.ok(words("backup", later)...)
		lost.sub(t).matches("each group is refused once", exit.OK, "restore --bucket-type old "+later+" "+e.originOf(later))

		e.prints("bucket type old admits new groups\n", "groups admit-new old")
		e.matches("k\tv", exit.OK, inGroup("old", "new"))
		e.fails(exit.Precondition, "keeps no change feed", words("groups admit-new default")...)
	})
	t.Run("a group of an earlier release", func(t *testing.T) {
		e, later := lost.sub(t), t.TempDir()
		e.ok(words("put --bucket-type feed-groups h unread/0000000000000001/0123456789abcdef/readers {}")...)
		e.matches(`unread +\(unknown\) +h`, exit.OK, "groups")
		e.ok(words("backup", later)...)
		fresh.sub(t).matches("each group is refused once", exit.OK, "restore --bucket-type unread "+later+" "+e.originOf(later))
		e.prints("deleted group h\n", "groups delete-unknown unread h")
		e.fails(exit.NotFound, "no group h", words("groups delete-unknown unread h")...)
		if out := e.ok(words("groups")...); strings.Contains(out, "unknown") {
			t.Errorf("the group is still listed:\n%s", out)
		}
	})
}
