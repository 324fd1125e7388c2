package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"golang.org/x/net/html"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/service"
)

const (
	// workers is the number of pages that a fetcher works on at a time.
	workers = 8
	// pageBytesMax is how much of a page is searched for links.
	pageBytesMax = 256 << 10
)

// offer tells a fetcher that the site with the call's key has work. ringd picks a fetcher that is up.
var offer = service.NewMethod[struct{}, struct{}]("fetchers", "offer")

// fetcher fetches pages for one member. It has nothing that must survive a crash.
type fetcher struct {
	name    string
	service *service.Service[struct{}]
	offers  chan string // the origins of sites
}

func newFetcher(name string) *fetcher {
	f := &fetcher{name, service.InMemory[struct{}]("fetchers", service.Options{}), make(chan string, workers)}
	// The site waits for this handler, and takes no claim meanwhile. So the handler only passes the offer on.
	service.Handle(f.service, "offer", func(_ context.Context, e *service.Entity[struct{}], _ struct{}) (struct{}, error) {
		select {
		case f.offers <- e.Key():
			return struct{}{}, nil
		default:
			return struct{}{}, errors.New("the fetcher is busy")
		}
	})
	return f
}

// start has the fetcher work on its offers. The function stop drops all work, as a crash would, and waits for the workers.
func (f *fetcher) start(ctx context.Context, c *client.Client) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	for range workers {
		all.Go(func() {
			for {
				select {
				case origin := <-f.offers:
					_ = f.work(ctx, c, origin) // after any failure, the site offers the page again
				case <-ctx.Done():
					return
				}
			}
		})
	}
	return func() { cancel(); all.Wait() }
}

// work claims the next page of a site, fetches it, and reports it.
func (f *fetcher) work(ctx context.Context, c *client.Client, origin string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	// If an answer is lost, the client sends the call again. It then gets the same lease, and not nil.
	l, err := claim.Call(ctx, c, origin, struct{}{})
	if err != nil || l == nil {
		return err
	}
	p, err := f.fetch(ctx, origin, *l)
	if err == nil {
		_, err = report.Call(ctx, c, origin, p)
	}
	return err
}

// fetch makes the one request that a lease allows. A redirect counts as a link, so the site decides whether to follow it.
func (f *fetcher) fetch(ctx context.Context, origin string, l lease) (page, error) {
	ctx, cancel := context.WithDeadline(ctx, l.Until)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, origin+l.Path, nil)
	if err != nil {
		return page{}, err
	}
	request.Header.Set("User-Agent", f.name)
	response, err := http.DefaultTransport.RoundTrip(request) // unlike an http.Client, it follows no redirects
	if err != nil {
		return page{}, err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusInternalServerError {
		return page{}, fmt.Errorf("%s: %s", request.URL, response.Status)
	}
	document, err := html.Parse(io.LimitReader(response.Body, pageBytesMax))
	if err != nil {
		return page{}, err
	}
	p := page{Lease: l, Status: response.StatusCode}
	if target, err := response.Location(); err == nil {
		p.Links = append(p.Links, target.String())
	}
	for node := range document.Descendants() {
		for _, a := range node.Attr {
			if node.Data != "a" || a.Key != "href" {
				continue
			}
			if target, err := request.URL.Parse(a.Val); err == nil {
				p.Links = append(p.Links, target.String())
			}
		}
	}
	return p, nil
}
