package site

import (
	"cmp"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

// Line implements ringdv1.SiteLinesServer.
func (s *Service) Line(stream ringdv1.SiteLines_LineServer) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	return s.config.StatusOf(s.accept(stream, first.GetHello()))
}

func (s *Service) accept(stream ringdv1.SiteLines_LineServer, hello *ringdv1.LineHello) error {
	e, err := s.endFor(hello)
	if err != nil {
		return err
	}
	needed := e.direction
	verifiesValues := hello.Verifies && e.bucketType.Linearizable // verifying a strict type reads its values
	needed.Sends = needed.Sends || verifiesValues
	caller := newGrantChecker(stream.Context(), "Line")
	checkGrants := func() error { return caller.checkCarries(e.bucketType.Name, needed) }
	if err := checkGrants(); err != nil {
		if caller.hasOffered(e.link) && !hello.Verifies {
			s.statuses.setError(e.subject(), err)
		}
		return err
	}
	err = e.checkHello(hello)
	if err == nil && !hello.Verifies {
		if e, err = s.reconcileHome(stream.Context(), e, hello, caller.mayEndTerm(e)); err != nil {
			// The calling site may wrongly believe that it is still the type's home site. This hello
			// informs it of the later promotion.
			_ = stream.Send(&ringdv1.LineResponse{Hello: e.hello()})
		}
	}
	if err != nil {
		s.statuses.setError(e.subject(), err)
		return err
	}
	cells, err := cellsFrom(hello.Cells, e.cellCount())
	if err != nil {
		return err
	}
	if !s.connections.TryAcquire(1) {
		return replica.Errorf(replica.KindOverloaded,
			"the member has %d connections from other sites, which is the limit: to spread the connections, add more of this site's member addresses to the links", connectionsMax)
	}
	defer s.connections.Release(1)
	s.learnOrigins(stream.Context(), e, hello)
	if err := stream.Send(&ringdv1.LineResponse{Hello: e.hello()}); err != nil {
		return err
	}
	c := s.newConnection(stream.Context(), e, hello, cells, hello.Verifies, acceptedStream{stream})
	c.checkGrants = checkGrants
	return c.carry()
}

// endFor returns this site's end of the link for the cluster and bucket type named in hello, the
// first message of a connection.
func (s *Service) endFor(hello *ringdv1.LineHello) (linkEnd, error) {
	if err := s.config.Cluster.Serves(); err != nil {
		return linkEnd{}, err
	}
	clusterState, name := s.config.Cluster.State(), hello.GetType().GetName()
	link, _ := clusterState.LinkWith(hello.GetFrom().GetClusterId())
	switch {
	case hello.GetToClusterId() != clusterState.ClusterID:
		return linkEnd{}, errOtherCluster
	case link.Dials() || link.CheckHas(name) != nil:
		return linkEnd{}, cmp.Or[error](checkOrigins(clusterState, hello.GetType()),
			refusal("the remote site has unlinked bucket type %.80q: unlink it here too, or link it again", name))
	}
	return endOf(clusterState, link, name), nil
}

func cellsFrom(indexes []uint32, count int) (cells []int, _ error) {
	for i, index := range indexes {
		if index < uint32(count) && (i == 0 || index > indexes[i-1]) {
			cells = append(cells, int(index))
		}
	}
	if len(cells) == 0 || len(cells) < len(indexes) {
		return nil, replica.Invalid("cells", "must be a non-empty, ascending list of numbers below %d", count)
	}
	return cells, nil
}

// acceptedStream implements pipe.Stream.
type acceptedStream struct{ stream ringdv1.SiteLines_LineServer }

func (a acceptedStream) Send(piece []byte) error {
	return a.stream.Send(&ringdv1.LineResponse{Data: piece})
}

func (a acceptedStream) Receive() ([]byte, error) {
	m, err := a.stream.Recv()
	return m.GetData(), err
}
