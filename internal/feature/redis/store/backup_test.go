package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
)

// repeated returns a command with further arguments, which a format makes of the numbers from one up to, but without, another.
func repeated(command, format string, from, to int) string {
	var line strings.Builder
	for line.WriteString(command); from < to; from++ {
		fmt.Fprintf(&line, " "+format, from)
	}
	return line.String()
}

// save returns all parts of a keyset. It calls meanwhile between two reads.
func (c *cluster) save(id keyset.ID, meanwhile func()) (parts []keyset.BackupPart) {
	s := c.members[gateway].store
	saved, err := s.Save(id, storedIn(c.liveKeys()[id.Key()]).value)
	for c.must(err); saved.Bookmark != nil; c.must(err) {
		parts = append(parts, saved.Parts...)
		meanwhile()
		saved, err = s.SaveMore(id, saved.Bookmark)
	}
	return append(parts, saved.Parts...)
}

func (c *cluster) restore(id keyset.ID, parts []keyset.BackupPart) (last keyset.Outcome, err error) {
	for i := 0; i < len(parts) && err == nil; i++ {
		last, err = c.members[gateway].store.RestorePart(id, parts[i], true)
	}
	return last, err
}

func TestLargeKeyIsSavedAsOfOneMoment(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.collect()
		id := keyset.Of(command.Key{Name: "{t}"})
		c.expect(repeated("rpush {t}list", "%01000d", 0, 2500), "2500")
		c.stuck.Store(&id)
		c.expect("set {a}primary 1; lset {t}list 2499 committed; set {t}z 1", "OK OK OK")
		parts := c.save(id, func() {
			c.stuck.Store(nil)
			c.do(0, "del {t}list {t}z")
			time.Sleep(keepFor - time.Minute)
		})
		time.Sleep(2 * keepFor)
		c.equal("pages after the backup", c.storedBytes(state.RedisPagesType), 0)
		_, err := c.restore(id, parts)
		c.must(err)
		time.Sleep(time.Minute)
		c.expect("llen {t}list; lindex {t}list -1; get {t}z", "2500 committed 1")
		c.expect("lrange {t}list 0 2498", repeated("", "%01000d", 0, 2499)[1:])
	})
}

func TestLargeKeyIsSavedFromFullDisks(t *testing.T) {
	inCluster(t, func(c *cluster) {
		id := keyset.Of(command.Key{Name: "list"})
		c.expect(repeated("rpush list", "%01000d", 0, 1500), "1500")
		c.setFault(func(_ int, at point) error {
			if at != beforeWrite {
				return nil
			}
			return replica.ReasonDiskFull.Errorf("the disk is full")
		})
		parts := c.save(id, func() {})
		c.equal("saved items", parts[len(parts)-1].From, 1500)
	})
}

func TestLargeKeyIsRestoredWholeOrNotAtAll(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.collect()
		id := keyset.Of(command.Key{Name: "z"})
		c.expect(repeated("zadd z", "%[1]d %0500[1]d", 0, 1000), "1000")
		parts := c.save(id, func() {})
		last := len(parts) - 1
		c.expect("set z mine", "OK")
		for i := range last {
			_, err := c.restore(id, slices.Delete(slices.Clone(parts), i, i+1))
			c.equal(fmt.Sprint("without part ", i), replica.KindOf(err), replica.KindPrecondition)
			c.expect("get z; dbsize", "mine 1")
			time.Sleep(10 * time.Minute)
			c.equal("pages of the restore that has failed", c.storedBytes(state.RedisPagesType), 0)
		}
		for _, step := range []struct {
			parts     []keyset.BackupPart
			condition keyset.Outcome
		}{{parts[:last], keyset.Done}, {parts[1:], keyset.Done}, {parts[1:], keyset.Equal}} {
			outcome, err := c.restore(id, step.parts)
			c.must(err)
			c.equal("the outcome", outcome, step.condition)
			time.Sleep(time.Minute)
		}
		c.expect(fmt.Sprintf("zcard z; zrank z %0500d; zcount z 10 (20", 777), "1000 777 10")
	})
}
