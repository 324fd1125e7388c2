package store

import (
	"cmp"
	"strings"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/replica/txn"
)

// flushRights are needed to remove all keys of a database.
const flushRights = command.ReadRight | command.WriteRight | command.ListRight

// flush removes all keys of the databases [w.db, end).
func (p *activeCall) flush(w databaseWalk, end int, args []string) (resp.Reply, error) {
	if !isFlushMode(args[1:]) {
		return resp.Error("ERR syntax error"), nil
	}
	for db := w.db; db < end; db++ {
		if !p.caller.Allowed(db, flushRights, "") {
			return resp.Errorf("NOPERM User %s has no permissions to flush database %d", p.caller.User(), db), nil
		}
	}
	remove := databaseWalk.emptyKeysets
	if w.within != nil {
		remove = databaseWalk.removeInTransaction
	}
	for ; w.db < end; w.db++ {
		if err := remove(w); err != nil {
			return resp.Reply{}, err
		}
	}
	return resp.OK(), nil
}

// isFlushMode reports whether options is empty, SYNC or ASYNC. ringd flushes synchronously in all
// three cases, so that the client's next command can't find old keys.
func isFlushMode(options []string) bool {
	if len(options) == 0 {
		return true
	}
	return len(options) == 1 && (strings.EqualFold(options[0], "sync") || strings.EqualFold(options[0], "async"))
}

// emptyKeysets flushes the database by removing the keys of each keyset. Dropping the whole bucket
// would also delete the records that deduplicate retries and decide transactions.
func (w databaseWalk) emptyKeysets() error {
	var ids []keyset.ID
	empty := func() error {
		return w.store.each(len(ids), func(i int) error {
			_, err := w.store.takeWhenUnlocked(ids[i], keyset.Step{Kind: keyset.StepReplace},
				clock.Now().Add(w.store.callTime()))
			return err
		})
	}
	var failure error
	err := w.from(0, pageRecordsMax, func(_ scanCursor, g *listedKeyset) bool {
		if keyset.HasPages(g.found.value) || g.hasKeys() {
			// Don't load pages here, so that a keyset with a lost page can still be flushed.
			ids = append(ids, g.id)
		}
		if len(ids) == pageRecordsMax {
			failure = empty()
			ids = ids[:0]
		}
		return failure == nil
	})
	return txn.WithOutcome(cmp.Or(err, failure, empty()), true)
}

// removeInTransaction flushes the database inside a transaction, as if by a DEL of all its keys.
func (w databaseWalk) removeInTransaction() error {
	names, err := w.keys("*")
	if err != nil {
		return err
	}
	removals := make([]command.Change, len(names.Elements))
	for i, name := range names.Elements {
		removals[i].Key = command.Key{DB: w.db, Name: name.Text}
	}
	return w.within.draft.Apply(removals)
}
