package onewriter

import (
	"fmt"
	"strings"
	"time"

	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// largeBytes is above the sizes at which members store a value apart, and the Go client chooses another member.
const largeBytes = 20 << 10

// valueOf returns the value that has n in the field that indexes look at. The leading field of compoundIndex
// is the same in all values.
func valueOf(n any) string { return fmt.Sprintf(`{"g":%s,"n":%v}`, everyGroup, n) }

// generateValue generates a value that was never written, and its TTL. It returns the value without
// its padding, as views have it.
func (q *request) generateValue() string {
	value := valueOf(q.next())
	q.value = value
	q.text = " " + value
	if chance(q.rng, 4) {
		q.value += strings.Repeat(" ", largeBytes)
		q.text += " (large)"
	}
	q.generateTTL(0, 0, 0, 0, shortTTL, shortTTL, longTTL, model.Never)
	return value
}

func (q *request) generateTTL(from ...time.Duration) {
	q.ttl = pick(q.rng, from...)
	q.tellLifetime()
}

func (q *request) tellLifetime() {
	if q.lifetime() != model.Never {
		q.text += fmt.Sprint(" for ", q.lifetime())
	} else if q.ttl != 0 {
		q.text += " for ever"
	}
}

// useContext has the request carry the context of the key's last read.
func (q *request) useContext() model.Context {
	q.context = append([]byte{}, q.key.read.token...)
	q.text += fmt.Sprint(" over ", q.key.read.model)
	return q.key.read.model
}

// put returns the effect of a put. Only a plain key keeps siblings.
func (q *request) put(value string, c model.Context) model.Effect {
	if q.typ.kind == plain {
		return model.Put(value, q.lifetime(), c)
	}
	return model.Overwrite(value, q.lifetime())
}

func generateOverwrite(q *request) model.Effect {
	q.overwrite = true
	value := q.generateValue()
	return model.Overwrite(value, q.lifetime())
}

func generatePut(q *request) model.Effect { return q.put(q.generateValue(), model.Context{}) }

func generateReplace(q *request) model.Effect { return q.put(q.generateValue(), q.useContext()) }

func generatePutIfAbsent(q *request) model.Effect {
	q.condition = ifAbsent
	return model.IfAbsent(generatePut(q))
}

// requireMatch gives the request the condition ifMatch. Half of the requests leave it to their context.
func (q *request) requireMatch() {
	q.condition = ifMatch
	q.impliesMatch = q.typ.kind.isStrict() && chance(q.rng, 50)
}

func generatePutIfMatch(q *request) model.Effect {
	q.requireMatch()
	return model.IfMatch(q.key.read.model, generateReplace(q))
}

func generateRecord(q *request) model.Effect {
	q.value = valueOf(q.next())
	q.ttl = model.Never
	q.text = " " + q.value
	return model.Overwrite(q.value, model.Never)
}

func generateDelete(*request) model.Effect { return model.Erase() }

func generateDeleteRead(q *request) model.Effect {
	// An empty context means something else at each front end.
	if q.key.read.empty {
		return model.Effect{}
	}
	return model.Delete(q.useContext())
}

func generateDeleteIfMatch(q *request) model.Effect {
	if q.key.read.empty {
		return model.Effect{}
	}
	q.requireMatch()
	return model.IfMatch(q.useContext(), model.Erase())
}

func generateExpire(q *request) model.Effect {
	q.generateTTL(shortTTL, shortTTL, longTTL, model.Never)
	return model.Expire(q.ttl)
}

func generateBatch(q *request) func(*key) model.Effect {
	q.values = map[string]string{}
	for _, k := range q.keys[1:keysPerBucket] {
		q.values[k.name] = valueOf(q.next())
	}
	q.text = fmt.Sprint(" ", q.values)
	q.tellLifetime()
	return func(k *key) model.Effect {
		if q.values[k.name] == "" {
			return model.Effect{}
		}
		return q.put(q.values[k.name], model.Context{})
	}
}

// valueDeliveries returns the delivery modes that a put or a delete supports besides at-least-once.
func valueDeliveries(q *request) []deliveryMode {
	switch isDelete := q.value == ""; {
	case q.frontEnd == viaRingctl:
		return nil
	case q.condition != always:
		return []deliveryMode{exactlyOnce}
	case isDelete && q.context == nil && !q.typ.kind.isStrict() && q.frontEnd == viaGRPC:
		return []deliveryMode{atMostOnce} // an exactly-once deletion with a plain request id needs a context
	}
	return []deliveryMode{atMostOnce, exactlyOnce}
}

// lease is a lease of a lock. Its id is also the value that tells others who holds the lock.
type lease struct {
	id    string
	token uint64
}

func generateAcquire(q *request) model.Effect {
	q.value = fmt.Sprintf("lease-%010d", q.next())
	q.text = " " + q.value
	q.generateTTL(shortTTL, longTTL)
	return model.Acquire(q.value, q.ttl)
}

func generateRenew(q *request) model.Effect {
	q.value = q.key.lease.id
	if q.value == "" {
		return model.Effect{}
	}
	q.text = " " + q.value
	q.generateTTL(shortTTL, longTTL)
	return model.Renew(q.value, q.ttl)
}

func generateRelease(q *request) model.Effect {
	q.value = q.key.lease.id
	if q.value == "" {
		return model.Effect{}
	}
	q.text = " " + q.value
	return model.Release(q.value)
}

// leased records a new lease. Its token must exceed the previous lease's token.
func (q *request) leased(token uint64) error {
	if before := q.key.lease.token; token <= before {
		return fmt.Errorf("%w: the token %d follows %d", errInvalid, token, before)
	}
	q.key.lease = lease{id: q.value, token: token}
	return nil
}
