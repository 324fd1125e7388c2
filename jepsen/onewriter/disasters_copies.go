package onewriter

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/onewriter/ledger"
)

// copyExitsWithin is how long a copy may run beside its original.
const copyExitsWithin = 20 * time.Second

// startCopies starts copies of some members or of all, while the originals run. Each has to exit and
// say why. Clients write to those that serve, and production must not notice.
func (r *disasterRun) startCopies(ctx context.Context) (err error) {
	set := r.snapshots
	if chance(r.rng, 50) {
		if set, err = r.copyMembers(ctx); err != nil {
			return err
		}
	}
	originals := filter(r.shuffled(), func(m *cluster.Member) bool { return set.dirs[m] != "" })
	if len(originals) == 0 {
		return errNotNow
	}
	originals = originals[:min(len(originals), pick(r.rng, 1, 2, 3, 3))]
	copies, err := r.prepareCopies(ctx, set, originals)
	if err != nil {
		return err
	}
	defer each(copies, (*cluster.Member).Kill)
	flags := pick(r.rng, joinFlags(copies), joinFlags(copies), joinFlags(r.production.Members()), nil)
	r.recordEvent(nil, "copies of %s from %.1f start with %q", memberNames(copies), set.last.Seconds(), flags)
	soon, cancel := context.WithTimeout(ctx, copyExitsWithin)
	defer cancel()
	_ = r.startInOrder(ctx, copies, flags) // they are judged below
	for slices.ContainsFunc(copies, (*cluster.Member).Running) && soon.Err() == nil && !r.isOver(ctx) {
		r.writeToCopies(ctx, copies)
		r.write(ctx)
		r.review(ctx, 20, r.types, r.production)
		sleep(soon, time.Second)
	}
	for i, c := range copies {
		// A copy can find its original only at the address that it remembers.
		if set.addrs[originals[i]] != originals[i].Addr() {
			continue
		}
		reason, err := refusalOf(set.dirs[originals[i]], originals[i].Dir)
		if err != nil {
			return err
		}
		r.judgeCopy(c, reason)
	}
	return nil
}

// prepareCopies returns a stopped process for each original, with its name and snapshot, and another address.
func (r *disasterRun) prepareCopies(
	ctx context.Context, set *snapshotSet, originals []*cluster.Member,
) (copies []*cluster.Member, err error) {
	for _, original := range originals {
		c, err := r.others.AddStopped(ctx)
		if err != nil {
			return nil, err
		}
		r.recordEvent(nil, "others/%s is a copy of %s at %s", c.Name, original.Name, c.Addr())
		c.Name = original.Name
		if err := c.Replace(set.dirs[original], ""); err != nil {
			return nil, err
		}
		copies = append(copies, c)
	}
	return copies, nil
}

// refusalOf returns what a start from the snapshot has to say, while the host's member runs on dir. If the
// host has got a new disk since, the snapshot is that of a removed member.
func refusalOf(snapshot, dir string) (string, error) {
	var ids [2]struct{ ID string }
	for i, path := range []string{snapshot, dir} {
		identity, err := os.ReadFile(filepath.Join(path, "identity.json"))
		if err != nil {
			return "", err
		}
		if err := json.Unmarshal(identity, &ids[i]); err != nil {
			return "", err
		}
	}
	if ids[0] != ids[1] {
		return "was removed from this cluster", nil
	}
	return "copy", nil
}

func (r *disasterRun) judgeCopy(c *cluster.Member, reason string) {
	switch message := c.LastMessage(); {
	case c.Running():
		r.fail(nil, "a copy runs beside its original", fmt.Sprintf("the copy of %s serves at %s", c.Name, c.Addr()))
	case !strings.Contains(message, reason):
		r.fail(nil, "a copy does not say that it is one", fmt.Sprintf("the copy of %s says: %s", c.Name, message))
	default:
		r.report.increment(r.report.Promises, "a copy exits, and says why")
	}
}

// writeToCopies changes the open keys through the copies that run, as far as they answer.
func (r *disasterRun) writeToCopies(ctx context.Context, copies []*cluster.Member) {
	var addrs []string
	for _, c := range filter(copies, (*cluster.Member).Running) {
		addrs = append(addrs, c.Addr())
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	staging := &site{Site: &cluster.Site{Name: "a copy"}}
	var err error
	if staging.Client, err = client.Dial(ctx, addrs...); err != nil {
		return
	}
	defer staging.disconnect()
	each(r.types, func(t *sharedType) {
		each(t.open(), func(k *sharedKey) {
			found, err := t.fetch(ctx, staging, k.name)
			isUnknown := slices.ContainsFunc(found.values, func(value string) bool { return k.Find(value) == nil })
			if err != nil || isUnknown || len(k.Writes) >= keyWritesMax {
				return
			}
			w := &ledger.Write{Site: staging.Name, At: r.now(), IsForeign: true}
			c := &sharedChange{Write: w, typ: t, key: k, site: staging, found: found}
			text, err := c.send(ctx)
			k.Writes = append(k.Writes, w)
			k.trace = append(k.trace,
				traceLine{at: w.At, text: fmt.Sprintf("%s: %s: %s", staging, text, outcomeText("ok", clientError(err)))})
		})
	})
}
