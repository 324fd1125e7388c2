package e2e

import (
	"fmt"
	"testing"
)

// TestWritesAtAStandby follows the manual's standby through a day on which it takes writes.
func TestWritesAtAStandby(t *testing.T) {
	t.Parallel()
	o, blocks := newOperator(t), manualBlocks(t)
	o.found("east", "--partitions=8")
	o.found("west", "--partitions=8")
	o.expect(0, `ringctl --cluster east bucket-type create shop
		cp east.password link.password
		ringctl --cluster east user create link --new-password-file link.password
		ringctl --cluster east grant --action list,read,write,administer --bucket-type shop --to link`)
	o.expect(0, `ringctl --cluster west site link east east1:7600 --as west --bucket-type shop \
		--site-tls-ca east.crt --site-user link --site-password-file link.password`)
	o.replay(blocks["A standby"]...)
	west := func(code int, args string, texts ...string) {
		t.Helper()
		o.expect(code, fmt.Sprintf("ringctl --cluster west %s --bucket-type orders", args), texts...)
	}
	west(2, "delete open 17", "ringctl site open orders")
	o.expect(0, `echo '{"key":"18","value":"v"}' > keys.jsonl; ringctl --cluster east backup saved`)
	west(1, "import keys.jsonl --bucket open", "read-only")
	west(1, "restore saved/000001-full.ringbackup", "read-only")
	o.expect(0, "ringctl --cluster west site list", "orders (pull, read-only)")
	o.replay(blocks["Writes at a standby"]...)

	o.expect(0, `ringctl --cluster east grant --action write --bucket-type orders --to link; ringctl --cluster west site open orders`)
	west(0, "put open 18 tea")
	west(0, "site link east --direction both", "site east will get 1 new key, 0 changed keys and 0 deletions")
	o.await("ringctl --cluster east get open 18 --bucket-type orders", "tea")
	west(0, "site link east --direction pull")
	west(0, "delete open 17")
	west(1, "site compare --wait 1m", "site east, bucket type orders: 1 key differs")
	west(2, "site mend", "1 deletion", "--yes")
	west(2, "site link east --direction both", "1 deletion", "--yes")
	west(0, "site link east --direction both --dry-run", "1 deletion", "nothing was changed")
	o.expect(0, "ringctl --cluster west site list", "orders (pull)")
	west(0, "site link east --direction both --yes", "1 deletion")
	o.await("ringctl --cluster east keys open --bucket-type orders | tr '\\n' , | sed s/^/keys:/", "keys:18,")
}
