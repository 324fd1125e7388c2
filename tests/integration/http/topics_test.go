package http_test

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestTopics(t *testing.T) {
	name := fresh() + "/"
	path := "/v1/topics/" + name
	send(t, "POST "+path, "unheard").isExactly(200, `{"receivers":0}`)
	events := eventsOf(t, begin(t, "GET "+path+"*", ""))
	id, _ := events.next("subscribed")
	for _, message := range []string{"", "line\n\nevent: forged\r\"", "a" + strings.Repeat("€", 10_000), strings.Repeat("\xff", 30_001)} {
		send(t, "POST "+path+"a%20b", message).isExactly(200, `{"receivers":1}`)
		var got struct {
			Topic, Data string
			Bytes       []byte `json:"data_b64"`
		}
		_, data := events.next("message")
		must(t, json.Unmarshal([]byte(data), &got))
		equal(t, "the event", got.Topic+":"+got.Data+string(got.Bytes), name+"a b:"+message)
	}
	for range 2 {
		_, gap := eventsOf(t, begin(t, "GET "+path+"*?queue=q", "", "Last-Event-ID: "+id)).next("gap")
		reply{t: t, body: gap}.is(0, `"ongoing":false`)
	}
	send(t, "POST "+path, "").isExactly(200, `{"receivers":2}`)

	send(t, "POST /v1/topics/", "").is(400, "topic: has 0 bytes")
	send(t, "POST "+path, strings.Repeat("m", 1<<20+1)).is(413, "for a message")
	send(t, "GET "+path+"%3F", "").is(400, "the only wildcard")
	send(t, "GET "+path+"?queue="+strings.Repeat("q", 65), "").is(400, "queue: has 65 bytes")
}
