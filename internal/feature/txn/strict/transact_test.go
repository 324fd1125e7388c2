package strict

import (
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// slowMember grants every step, and takes ten seconds for it.
type slowMember struct {
	Member
	now time.Time
}

func (m *slowMember) Now() time.Time                           { return m.now }
func (m *slowMember) TimeReached() time.Time                   { return m.now }
func (*slowMember) Random() uint64                             { return 1 }
func (*slowMember) Post([]replica.Write)                       {}
func (*slowMember) Repeat(replica.Write, time.Duration) func() { return func() {} }
func (*slowMember) Read([]replica.Key, int) []quorum.Result    { return nil }
func (*slowMember) AwaitKeys([]replica.Key) (func(), bool)     { return func() {}, true }

func (m *slowMember) Write(writes []replica.Write) (results []quorum.Result) {
	m.now = m.now.Add(10 * time.Second)
	for range writes {
		results = append(results, quorum.Result{Step: &replica.StepAnswer{Ticket: 7}})
	}
	return results
}

func TestASlowTransactionSeesItsOwnWrites(t *testing.T) {
	for _, ttl := range []time.Duration{4 * time.Second, -time.Second} {
		m := &slowMember{now: time.Unix(1000, 0)}
		k := replica.Key{Type: "t", Bucket: "b", Key: "k"}
		result, err := Transact(m, &Request{Operations: []replica.Operation{
			{Write: replica.Write{Key: k, Value: []byte("v"), Expiry: m.now.Add(ttl).UnixMilli()}},
			{Write: replica.Write{Key: k}, IsGet: true},
		}})
		if err != nil {
			t.Fatal(err)
		}
		for i, s := range result.States {
			if hasValue := s != nil; hasValue != (ttl > 0) {
				t.Errorf("with a TTL of %v, the key after operation %d is %v", ttl, i, s)
			}
		}
	}
}
