package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"io"
	"log"
	"net/http"

	"github.com/ringd/ringd/client"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("").Parse(pageText))

// lunch is the key of the site's only poll.
const lunch = "lunch"

// newSite returns the web site of one member.
func newSite(member string, c *client.Client) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		_ = page.Execute(w, map[string]any{"Member": member, "Choices": choices}) // the browser may be gone
	})
	mux.HandleFunc("POST /votes/{choice}", func(w http.ResponseWriter, r *http.Request) {
		switch _, err := vote.Call(r.Context(), c, lunch, r.PathValue("choice")); {
		case errors.Is(err, errNoChoice):
			http.Error(w, err.Error(), http.StatusNotFound)
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("GET /votes", func(w http.ResponseWriter, r *http.Request) {
		// Even an error has the status 200, because only then does EventSource connect again.
		w.Header().Set("Content-Type", "text/event-stream")
		if err := follow(r.Context(), c, w, http.NewResponseController(w).Flush); r.Context().Err() == nil {
			log.Println(err)
		}
	})
	return http.NewCrossOriginProtection().Handler(mux)
}

// follow sends the vote counts, and then each change. It subscribes before it reads, so no vote falls between the two. After a
// gap it reads again.
func follow(ctx context.Context, c *client.Client, w io.Writer, flush func() error) error {
	s, err := c.Subscribe(ctx, topicOf(lunch))
	if err != nil {
		return err
	}
	defer s.Close()
	for m := (client.Message{Gap: new(client.Gap)}); err == nil; m, err = s.Next(ctx) {
		if m.Gap != nil {
			votes, err := show.Call(ctx, c, lunch, struct{}{})
			if err != nil {
				return err
			}
			m.Data, _ = json.Marshal(votes)
			fmt.Fprintf(w, "event: live\ndata: %t\n\n", !m.Gap.Ongoing)
		}
		fmt.Fprintf(w, "data: %s\n\n", m.Data)
		if err := flush(); err != nil {
			return err
		}
	}
	return err
}
