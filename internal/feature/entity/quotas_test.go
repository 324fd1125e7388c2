package entity

import (
	"testing"

	"github.com/ringd/ringd/internal/format/mailbox"
)

func TestPostponingAMessageAddsNoData(t *testing.T) {
	m := mailbox.Message{ID: "1", Name: "credit", Body: []byte("{}")}
	var stored, next entityRecord
	stored.Outbox = mailbox.Outbox{m}
	m.RetryAt = anyTime
	m.IsWaiting = true
	m.IsAlone = true
	m.Retries = 1
	m.Error = "the account is frozen"
	next.Outbox = mailbox.Outbox{m}
	if next.addsData(stored) {
		t.Error("a used-up quota would refuse to note a failed delivery")
	}
}
