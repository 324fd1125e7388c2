package site

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/home"
	"github.com/ringd/ringd/internal/feature/site/mirror"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Before a site is promoted to be a bucket type's home, it asks the other sites for their current
// roles. Only one of two linked sites can dial, so these questions travel over the type's open
// connections. A member without a connection forwards its question to a member that has one.

const (
	// questionPrefix is the prefix of a query that asks another member to forward a homeQuestion.
	questionPrefix = "homes:"
	// questionWithin is the timeout of a homeQuestion. It is slightly below the timeout of a query between
	// members.
	questionWithin = 1800 * time.Millisecond
	// questionsMax is the maximum number of homeQuestions from one connection that a member handles
	// concurrently. Further questions are dropped.
	questionsMax = 4
)

// homeQuestion asks a site, and the sites linked through it, whether they are a bucket type's home
// (for a strict type, the one site that writes it). It may instead carry a request about handing
// that role over.
type homeQuestion struct {
	ID      uint64
	To      linkedTypeID
	Request home.Request
	// Asked lists the cluster ids of the sites that are already being asked, so the question need not
	// be forwarded to them.
	Asked []string
	// Within is how long the sender waits.
	Within time.Duration
}

// homeAnswer is the reply to a homeQuestion. It holds the Sharing of the answering site, and the
// states of the sites linked through it. Both are empty if the question carried a Request.
type homeAnswer struct {
	ID      uint64
	Sharing replica.Sharing
	Behind  []home.Site
	// Lineage is set if the answering site is a read-only mirror of the asking site. The asking site
	// passes it to mirror.WasRolledBack, to find out whether it has itself lost writes.
	Lineage json.RawMessage `json:",omitempty"`
}

// pendingQuestions tracks the homeQuestions in flight on one connection.
type pendingQuestions struct {
	lastID atomic.Uint64
	// The field waiting maps the id of each question sent to a chan homeAnswer. The field answering
	// counts the received questions that are being handled.
	waiting   sync.Map
	answering atomic.Int32
}

// askSites returns the state of each site that shares bucketType with this one, skipping the
// cluster ids in the parameter asked. entries is the link status collected from all members.
func (s *Service) askSites(
	ctx context.Context,
	clusterState *state.State,
	bucketType string,
	entries map[linkedTypeID][]statusEntry,
	asked []string,
	within time.Duration,
) []home.Site {
	names := slices.DeleteFunc(clusterState.SitesOf(bucketType), func(name string) bool {
		return slices.Contains(asked, clusterState.Links[name].ClusterID)
	})
	asked = append(slices.Clone(asked), clusterState.ClusterID)
	for _, name := range names {
		asked = append(asked, clusterState.Links[name].ClusterID)
	}
	found := make([][]home.Site, len(names))
	var asking sync.WaitGroup
	for i, name := range names {
		e := endOf(clusterState, clusterState.Links[name], bucketType)
		asking.Go(func() {
			newest := newestOf(entries[e.subject()])
			site := home.Site{Name: name, ClusterID: e.link.ClusterID, KeepsTerms: !newest.AskAt.IsZero()}
			answer, err := s.askSite(ctx, newest.AskAt, homeQuestion{To: e.subject(), Asked: asked, Within: within})
			if err == nil && answer.Lineage != nil { // check for a rollback of this site, which a newly connected mirror may not have noticed
				site.HasDiverged, err = mirror.WasRolledBack(ctx, s.config.Member, e.bucketType, answer.Lineage)
			}
			site.Sharing = answer.Sharing
			site.IsSilent = err != nil
			if site.IsSilent {
				site.Sharing = sharingOf(e.bucketType, newest.OtherRole)
			}
			found[i] = append([]home.Site{site}, answer.Behind...)
		})
	}
	asking.Wait()
	// A site may be reachable through two others. If it answered on either path, use that answer.
	var sites []home.Site
	for _, site := range slices.Concat(found...) {
		if i := slices.IndexFunc(sites, func(s home.Site) bool { return s.ClusterID == site.ClusterID }); i < 0 {
			sites = append(sites, site)
		} else if sites[i].IsSilent {
			sites[i] = site
		}
	}
	return sites
}

// newestOf returns the status of the most recently opened connection, or the zero value if there is
// none.
func newestOf(entries []statusEntry) (newest connectionStatus) {
	for _, e := range entries {
		for _, c := range e.Lines {
			if c.Opened.After(newest.Opened) {
				newest = c
			}
		}
	}
	return newest
}

// sharingOf approximates the replication settings of t at a site that did not answer. It uses the
// role that the site last reported: home (the primary site for t) or demoted.
func sharingOf(t replica.BucketType, role homeRole) replica.Sharing {
	switch role {
	case roleHome:
		return replica.Sharing{ID: t.Sharing.ID}
	case roleDemoted:
		return replica.Sharing{ID: t.Sharing.ID, HomeElsewhere: true, DemotedAt: mirror.SomeDemotion}
	}
	return replica.Sharing{}
}

var errNoConnection = errors.New("asking another site for its role: no usable connection")

// askSite sends q to another site over the given member's connection, and returns the answer.
func (s *Service) askSite(ctx context.Context, member ring.MemberID, q homeQuestion) (answer homeAnswer, _ error) {
	ctx, cancel := context.WithTimeout(ctx, q.Within)
	defer cancel()
	switch cluster := s.config.Cluster; member {
	case ring.MemberID{}:
		return answer, errNoConnection
	case cluster.Self():
		if c := s.statuses.newestConnection(q.To); c != nil && c.canAsk {
			return c.ask(ctx, q)
		}
		return answer, errNoConnection
	default:
		encoded, _ := json.Marshal(q) // can't fail for strings and numbers
		reply, err := cluster.Query(ctx, member, append([]byte(questionPrefix), encoded...))
		if err == nil {
			err = json.Unmarshal(reply, &answer)
		}
		return answer, err
	}
}

// passQuestion forwards another member's question over this member's connection.
func (s *Service) passQuestion(encoded []byte) ([]byte, error) {
	var q homeQuestion
	if err := errors.Join(s.config.Cluster.Serves(), json.Unmarshal(encoded, &q)); err != nil {
		return nil, err
	}
	answer, err := s.askSite(s.ctx, s.config.Cluster.Self(), q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}

func (c *connection) ask(ctx context.Context, q homeQuestion) (homeAnswer, error) {
	answered := make(chan homeAnswer, 1)
	q.ID = c.questions.lastID.Add(1)
	c.questions.waiting.Store(q.ID, answered)
	defer c.questions.waiting.Delete(q.ID)
	encoded, _ := json.Marshal(q)
	if err := c.send(kindQuestion, encoded); err != nil {
		return homeAnswer{}, err
	}
	select {
	case answer := <-answered:
		return answer, nil
	case <-ctx.Done():
	case <-c.ctx.Done():
	}
	return homeAnswer{}, errNoConnection
}

func (c *connection) takeAnswer(encoded []byte) error {
	var answer homeAnswer
	if err := json.Unmarshal(encoded, &answer); err != nil {
		return err
	}
	for i := range answer.Behind {
		answer.Behind[i].Name = printable(answer.Behind[i].Name)
	}
	if answered, ok := c.questions.waiting.LoadAndDelete(answer.ID); ok {
		answered.(chan homeAnswer) <- answer
	}
	return nil
}

// takeQuestion answers a homeQuestion from the other site in the background. If that fails, it
// sends nothing, and the other site retries.
func (c *connection) takeQuestion(encoded []byte) error {
	var q homeQuestion
	if err := json.Unmarshal(encoded, &q); err != nil {
		return err
	}
	c.s.config.Cluster.Go(func() {
		defer c.questions.answering.Add(-1)
		if c.questions.answering.Add(1) > questionsMax {
			return
		}
		if answer, err := c.answer(q); err == nil {
			encoded, _ := json.Marshal(answer)
			_ = c.send(kindAnswer, encoded) // the connection ends by itself if it can't send
		}
	})
	return nil
}

func (c *connection) answer(q homeQuestion) (homeAnswer, error) {
	ctx, cancel := context.WithTimeout(c.ctx, answerWithin)
	defer cancel()
	if q.Request != (home.Request{}) {
		commit := func(t replica.BucketType) replica.Sharing {
			return home.Answer(t.Sharing, c.link.ClusterID, q.Request)
		}
		return homeAnswer{ID: q.ID}, c.s.changeHome(ctx, c.bucketType, commit)
	}
	clusterState, err := c.s.newest(ctx)
	if err != nil {
		return homeAnswer{}, err
	}
	answer := homeAnswer{ID: q.ID, Sharing: clusterState.BucketTypes[c.bucketType.Name].Sharing}
	if c.bucketType.Linearizable && c.direction.Receives {
		answer.Lineage, err = mirror.Lineage(ctx, c.s.config.Member, c.bucketType)
		if err != nil {
			return homeAnswer{}, err
		}
	}
	if len(clusterState.SitesOf(c.bucketType.Name)) > 1 {
		entries, _ := c.s.askMembers(ctx, clusterState)
		answer.Behind = c.s.askSites(ctx, clusterState, c.bucketType.Name, entries, q.Asked,
			min(q.Within, questionWithin)/2)
	}
	return answer, nil
}
