package site

import (
	"context"
	"sync/atomic"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/replica"
)

// VerifySite implements ringdv1.SitesServer.
func (s *Service) VerifySite(r *ringdv1.VerifySiteRequest, stream ringdv1.Sites_VerifySiteServer) error {
	e, err := s.diallingEnd(r.Site, r.BucketType)
	if err == nil {
		err = s.dialAllCells(stream.Context(), e, func(c *connection) error {
			return c.verify(func(v *pass.VerifyResult) error { return stream.Send(c.verdictTo(v)) })
		})
	}
	return s.config.StatusOf(err)
}

// diallingEnd returns this site's end of the link for the given site and bucketType. It fails
// unless this is the site that opens the connections.
func (s *Service) diallingEnd(site, bucketType string) (linkEnd, error) {
	if err := s.config.Cluster.Serves(); err != nil {
		return linkEnd{}, err
	}
	clusterState := s.config.Cluster.State()
	link, err := clusterState.Link(site)
	switch {
	case err != nil:
		return linkEnd{}, err
	case !link.Dials():
		return linkEnd{}, refusal("site %q dials this one, and this site can't connect to it: ask there", site)
	}
	return endOf(clusterState, link, bucketType), link.CheckHas(bucketType)
}

// dialAllCells opens a connection that covers all keys of the bucket type, and calls the given
// function with it. The other site does not replicate over this connection: it only answers
// requests.
func (s *Service) dialAllCells(ctx context.Context, e linkEnd, use func(*connection) error) error {
	cells := make([]int, e.cellCount())
	for i := range cells {
		cells[i] = i
	}
	var failure error
	return atAnyAddress(ctx, e.link, func(other *siteClient) error {
		isReached := false
		err := s.dial(ctx, other, e, cells, true, func(c *connection) error {
			isReached = true
			return use(c)
		})
		if isReached {
			failure = err
		} else if failure != nil {
			return failure // it says more than that a further address is down
		}
		return err
	})
}

// verify compares the sites. It sends the findings at each tick, and at the end.
func (c *connection) verify(send func(*pass.VerifyResult) error) error {
	var found atomic.Pointer[pass.VerifyResult]
	note := func(v pass.VerifyResult) { found.Store(&v) }
	note(pass.VerifyResult{CellsLeft: len(c.cells)})
	c.review = func(time.Time) error {
		if v := found.Load(); v.CellsLeft > 0 {
			return send(v)
		}
		return nil
	}
	if err := c.run(c.newWorker(note)); err != nil {
		return err
	}
	if err := found.Load().Err; err != nil {
		return replica.Errorf(replica.KindUnavailable, "not all keys could be compared: %s", printable(err.Error()))
	}
	return send(found.Load())
}

func (c *connection) verdictTo(v *pass.VerifyResult) *ringdv1.VerifySiteResponse {
	out := &ringdv1.VerifySiteResponse{
		Cells:     uint32(len(c.cells)),
		CellsLeft: uint32(v.CellsLeft),
		Keys:      uint64(v.Keys),
		Differing: uint64(v.Differing),
		Changing:  uint64(v.Changing),
		Bytes:     c.sentBytes.Load() + c.receivedBytes.Load(),
	}
	for _, d := range v.Examples {
		out.Examples = append(out.Examples, &ringdv1.SiteDifference{
			Bucket: []byte(d.Key.Bucket),
			Key:    []byte(c.bucketType.Object(d.Key)),
			Here:   d.Here != 0,
			There:  d.There != 0,
		})
	}
	return out
}
