package txn

import (
	"errors"
	"strings"

	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/replica/txn"
)

// An actor is one attempt of a client's request, or one pass of the sweep.
type actor struct {
	name string
	// request says what the actor does, also if that is a plain read or write. It is empty for the sweep.
	request strict.Request
	run     func(strict.Member, *strict.Request) (strict.Result, error)
	// pauses is how often the actor has time to wait, or to begin anew. It settles other transactions from its second wait on.
	pauses int
	// follows says that the actor begins only when the one before it has ended.
	follows bool
}

// firstVersion is the version that keys have at the beginning.
var firstVersion = func() causal.Ballot {
	_, r := key{}.write(replica.Write{})
	return register.Version(r.Context)
}()

// transaction returns an actor whose name is its request, such as "unchanged a, put a, get b".
func transaction(name string, pauses int) actor {
	r := strict.Request{ID: causal.RequestID{15: 1}}
	for i := range len(name) {
		r.ID[6+i%9] += name[i]
	}
	for part := range strings.SplitSeq(name, ", ") {
		verb, k, _ := strings.Cut(part, " ")
		w := replica.Write{Key: replica.Key{Key: k}, Delete: verb == "delete"}
		if verb == "put" {
			w.Value = []byte(name)
		}
		if condition, ok := map[string]replica.Condition{
			"unchanged": {Kind: replica.IfVersion, Version: firstVersion}, "absent": {Kind: replica.IfAbsent}, "exists": {Kind: replica.IfExists},
		}[verb]; ok {
			r.Conditions = append(r.Conditions, replica.KeyCondition{Key: w.Key, Condition: condition})
		} else {
			r.Operations = append(r.Operations, replica.Operation{IsGet: verb == "get", Write: w})
		}
	}
	return actor{name: name, request: r, run: strict.Transact, pauses: pauses}
}

func (a actor) once() actor {
	a.request.Once = true
	a.request.KeepsRefusal = true
	return a
}

func (a actor) next() actor {
	a.follows = true
	return a
}

func (a actor) retry() actor {
	a.name, a.request.Repeated = "the retry", true
	return a
}

// plain returns an actor that does a get, put or deletion of one key, as the coordinator of a member does.
func plain(name string, pauses int) actor {
	a := transaction(name, pauses)
	if a.name, a.run = "a plain "+name, plainWrite; a.request.Operations[0].IsGet {
		a.run = plainGet
	}
	return a
}

func plainGet(m strict.Member, r *strict.Request) (strict.Result, error) {
	k := r.Operations[0].Key
	found, err := strict.Resolve(m, k, m.Read([]replica.Key{k}, 0)[0], 0)
	return strict.Result{States: []*causal.Sibling{found.Object.State()}}, err
}

func plainWrite(m strict.Member, r *strict.Request) (_ strict.Result, err error) {
	w := r.Operations[0].Write
	w.Request = r.ID
	written := m.Write([]replica.Write{w})[0]
	if written.Err != nil {
		err = written.Err
	}
	if replica.ReasonOf(err) == replica.ReasonKeyLocked {
		written, err = strict.WriteBehindLock(m, w)
	}
	s := w.Sibling(0)
	s.State = &causal.State{Version: register.Version(written.Context)}
	return strict.Result{States: []*causal.Sibling{&s}}, err
}

func sweeper(keys ...replica.Key) actor {
	return actor{name: "the sweep", run: func(m strict.Member, _ *strict.Request) (strict.Result, error) {
		isTidy, err := new(txn.Waiter).Tidy(strict.HostAt(m), keys)
		if err == nil && !isTidy {
			err = errors.New("the sweep can't settle a transaction")
		}
		return strict.Result{}, err
	}}
}
