package client_test

import (
	"errors"
	"testing"

	"github.com/ringd/ringd/client"
)

func TestEmptyValuesThatWouldSelectMoreAreRefused(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		isRefused := func(field string, err error) {
			t.Helper()
			if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != client.CodeInvalid || e.Field != field {
				t.Errorf("got %v, want a refusal of the field %s", err, field)
			}
		}
		for _, terms := range []client.Terms{
			client.BeginsWith(""), client.Between("a", ""), client.Between("", "z"), client.TextsBetween("", ""),
			client.AtLeast("").WithoutFrom(), client.AtMost("").AsText(),
		} {
			query := client.Query{Index: "token", Terms: terms}
			_, err := c.Bucket("b").CountMatches(t.Context(), query)
			isRefused("terms", err)
			for _, err := range c.Bucket("b").Query(t.Context(), query) {
				isRefused("terms", err)
			}
		}
		_, refusal := c.Bucket("b").CountMatches(t.Context(), client.Query{Index: "token", Where: map[string]string{"user": "al"}})
		isRefused("where", refusal)
		for _, err := range c.Changes(t.Context(), c.Bucket("")) {
			isRefused("bucket", err)
		}
		_, err := c.DeleteGroup(t.Context(), c.Bucket(""), "g")
		isRefused("bucket", err)
		_, err = c.Subscribe(t.Context(), "jobs", client.InQueue(""))
		isRefused("queue", err)
	})
}
