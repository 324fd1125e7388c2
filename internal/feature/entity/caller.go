package entity

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"sync"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/exempt"
	"github.com/ringd/ringd/internal/base/idreuse"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// This file gives each handler a request id that is the same in all its runs, and that no other
// handler has. DESIGN.md has the reasons.

// Caller is what a handler can learn about its call. It is zero in the handler of a timer or a message.
type Caller struct {
	User string
	call causal.RequestID
	// handler names the handler among all those that may get a call with the same id.
	handler handlerName
	// sharesID is Config.SharesRequestID for the call.
	sharesID bool
}

type handlerName struct {
	service, key, method string
	partition            uint32
}

func (r *serviceRunner) callerOf(t *queuedCall) Caller {
	return Caller{
		User:     t.User,
		call:     t.Request,
		handler:  handlerName{r.def.Name, t.Key, t.Method, t.Partition},
		sharesID: r.host.sharesRequestID(t.Request.Time()),
	}
}

// RequestID returns the handler's own id, which has the time of the call's id. Members of different
// releases have to compute the same id, so the formula must not change.
func (c Caller) RequestID() client.RequestID {
	id := c.call
	if h := c.handler; !c.sharesID {
		return client.RequestID(id).Derive(fmt.Sprintf("%s\x00%x\x00%x\x00%d", h.service, h.method, h.key, h.partition))
	}
	if id.IsInSeries() {
		// A handler may use the id for requests of its own, in any order. So take it out of its series,
		// in which a later id would make keys and entities refuse it.
		id[len(id)-1]++
	}
	return client.RequestID(id)
}

// RequestID returns the id of the running handler. For a timer or a message, it may have to store the
// id first. If that fails, the goroutine ends, as in largeMap.read.
func (h *Handle) RequestID() client.RequestID {
	if h.storedID != nil {
		return h.storedID()
	}
	return h.Caller.RequestID()
}

// messageIDKeptFor is how long the id of a failing message's handler stays the same. It bounds the ids
// of messages that an operator has removed, of which the receiver never learns.
const messageIDKeptFor = 30 * 24 * time.Hour

// handlerIDs maps the names of timers, or the ids of messages, to the ids of their handlers.
type handlerIDs map[string][]byte

func (ids handlerIDs) with(name string, id client.RequestID) handlerIDs {
	next := handlerIDs{name: id[:]}
	maps.Copy(next, ids)
	return next
}

// without returns ids without those for which isOver reports true.
func (ids handlerIDs) without(isOver func(name string, id []byte) bool) handlerIDs {
	ids = maps.Clone(ids)
	maps.DeleteFunc(ids, isOver)
	return ids
}

func timerIDsOf(r *entityRecord) *handlerIDs   { return &r.TimerIDs }
func messageIDsOf(r *entityRecord) *handlerIDs { return &r.MessageIDs }

// unstoredIDError is the error of a handler that was aborted because its id could not be stored. The
// handler has not failed, and the entity's memory may be out of date.
type unstoredIDError struct{ error }

func (e unstoredIDError) Unwrap() error { return e.error }

// runWithStoredID is runHandler for the named timer or message, whose id is kept in the part of the
// record that idsOf returns.
func (e *entity) runWithStoredID(
	ctx context.Context, method, name string, idsOf func(*entityRecord) *handlerIDs,
	timers map[string]int64, handler func(context.Context) ([]byte, error),
) (replica.CallAnswer, error) {
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	// The turn of the timer or message has not paid for the handler's own requests.
	watched := idreuse.Watch(exempt.Only(ctx, exempt.SharedRate), client.RequestID{})
	var mu sync.Mutex // the handler may ask in several goroutines
	var id client.RequestID
	e.storedID = func() client.RequestID {
		mu.Lock()
		defer mu.Unlock()
		if id != (client.RequestID{}) {
			return id
		}
		stored, err := e.ensureID(ctx, name, idsOf)
		if err != nil {
			abort(unstoredIDError{err})
			runtime.Goexit()
		}
		id = stored
		idreuse.SetID(watched, id)
		return id
	}
	answer, err := e.runHandler(watched, method, timers, handler)
	e.storedID = nil
	if unstored, ok := errors.AsType[unstoredIDError](context.Cause(ctx)); ok {
		return answer, unstored
	}
	return answer, err
}

// ensureID returns the id that the record has for the named timer or message. If it has none,
// ensureID stores a new one.
func (e *entity) ensureID(
	ctx context.Context, name string, idsOf func(*entityRecord) *handlerIDs,
) (id client.RequestID, _ error) {
	e.storing.Lock()
	defer e.storing.Unlock()
	next := e.record
	ids := idsOf(&next)
	if stored := (*ids)[name]; stored != nil {
		copy(id[:], stored)
		return id, nil
	}
	random := client.NewRequestID()
	id = client.RequestID(causal.NewRequestID(e.runner.host.time().Earliest, [10]byte(random[6:])))
	*ids = ids.with(name, id)
	return id, e.store(ctx, next)
}

// pendingMessageIDs returns the ids of the handlers that r still needs, when it replaces the stored
// record. It takes them from both records, because r may derive from an older one.
func (r entityRecord) pendingMessageIDs(stored entityRecord, now time.Time) handlerIDs {
	if len(r.MessageIDs)+len(stored.MessageIDs) == 0 {
		return nil
	}
	ids := make(handlerIDs)
	maps.Copy(ids, r.MessageIDs)
	maps.Copy(ids, stored.MessageIDs)
	for _, entry := range r.Inbox {
		for _, handled := range entry.IDs {
			delete(ids, handled)
		}
	}
	return ids.without(func(_ string, stored []byte) bool {
		var id causal.RequestID
		copy(id[:], stored)
		return now.Sub(id.Time()) > messageIDKeptFor
	})
}
