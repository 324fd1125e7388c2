package main

import (
	"context"

	"github.com/ringd/ringd/service"
)

// title has the details of a film.
type title struct {
	Name   string  `json:"name"`
	Year   int     `json:"year"`
	Rating float64 `json:"rating"`
}

// genre is the state of an entity of the catalog.
type genre struct {
	Titles map[string]title // by name
}

// catalog has one entity for each genre.
var catalog = service.Strict[genre]("catalog", service.Options{})

// publish adds titles to a genre, or replaces their details.
var publish = service.Handle(catalog, "publish", func(_ context.Context, e *service.Entity[genre], titles []title) (struct{}, error) {
	if e.State.Titles == nil {
		e.State.Titles = make(map[string]title)
	}
	for _, t := range titles {
		e.State.Titles[t.Name] = t
	}
	return struct{}{}, nil
})

// listTitles returns the titles of a genre, by name.
var listTitles = service.Handle(catalog, "list", func(_ context.Context, e *service.Entity[genre], _ struct{}) (map[string]title, error) {
	return e.State.Titles, nil
})
