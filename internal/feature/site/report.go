package site

import (
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// connectionStatus is the status that a member reports for one connection.
type connectionStatus struct {
	Cells              []int
	Opened             time.Time
	Outgoing, Incoming flowStatus
	OtherRole          homeRole `json:",omitempty"`
	// AskAt is the member that holds the connection. It is set only if the connection can carry a
	// homeQuestion, which asks for a bucket type's primary site.
	AskAt ring.MemberID `json:",omitzero"`
}

// flowStatus is the status of one direction of a connection. Its int fields count cells (subsets of
// the keys), as in ringdv1.LinkFlow.
type flowStatus struct {
	Uncopied, Behind, Comparing, Failing int
	// Unproven counts the cells (subsets of the keys) that are not yet copied, and whose connection
	// has not delivered a single key. After a failure, they still count as failing.
	Unproven      int `json:",omitempty"`
	KeysUnderWay  uint64
	KeysDiffering uint64 `json:",omitempty"`
	// Lag is the replication lag. It is valid only if Progress.CaughtUp is not zero.
	Lag      time.Duration
	Progress state.FlowProgress
	Error    string
	// Diverged is true if Error has replica.ReasonDiverged.
	Diverged bool `json:",omitempty"`
}

type receivedReport struct {
	*ringdv1.LineReport
	at time.Time
}

// wallTime returns the time of day, on which the members of a site agree.
func wallTime() time.Time { return clock.Wall().UTC() }

// report returns the status of the direction that this end's worker drives: outgoing, or incoming
// at a mirror.
func (c *connection) report() *ringdv1.LineReport {
	s, now := c.worker.status(), clock.Now()
	r := &ringdv1.LineReport{
		CellsCopied:    uint32(max(0, s.Cells-max(s.Unsettled, s.Copying))),
		CellsBehind:    uint32(s.Behind),
		CellsComparing: uint32(s.Comparing),
		CellsFailing:   uint32(s.Failing),
		KeysUnderWay:   uint64(s.KeysUnderWay),
	}
	r.KeysDiffering = uint64(s.KeysDiffering)
	r.CellsCounting = uint32(s.CellsCounting)
	r.RelayLagMs = uint64(c.s.config.Cluster.State().RelayLag(c.bucketType.Name, c.link.ClusterID,
		wallTime()).Milliseconds())
	if !s.BehindSince.IsZero() {
		r.LagMs = uint64(max(0, now.Sub(s.BehindSince).Milliseconds()))
	}
	if age := c.newsAge(now); age > newsWithin {
		r.LagMs = max(r.LagMs, uint64(age.Milliseconds()))
		r.CellsBehind = uint32(len(c.cells))
	}
	if !s.ComparedAt.IsZero() {
		r.ComparedSecondsAgo = new(uint64(max(0, now.Sub(s.ComparedAt).Seconds())))
	}
	if s.Err != nil {
		r.Error = printable(s.Err.Error())
		r.Diverged = isDiverged(s.Err)
	}
	if c.bucketType.Linearizable {
		r.MirroredKeys = uint64(s.SentKeys)
	}
	return r
}

// newsAge returns how stale this end's view of the sending site's writes may be. It is 0 except at
// a mirror, which learns of writes only over the connection. There it is the time since the
// source's last report.
func (c *connection) newsAge(now time.Time) time.Duration {
	if !c.bucketType.Linearizable || !c.direction.Receives {
		return 0
	}
	if heard := c.heard.Load(); heard != nil {
		return now.Sub(heard.at)
	}
	return now.Sub(c.opened)
}

func (c *connection) takeReport(body []byte) error {
	r := new(ringdv1.LineReport)
	err := proto.Unmarshal(body, r)
	if err == nil {
		c.heard.Store(&receivedReport{r, clock.Now()})
	}
	return err
}

func (c *connection) status() connectionStatus {
	now, report := clock.Now(), c.report()
	own, theirs := flowOf(report, len(c.cells), 0), flowOf(nil, len(c.cells), 0)
	if known := wallTime().Add(-c.newsAge(now)); own.Progress.CaughtUp.After(known) {
		own.Progress.CaughtUp = known
	}
	if heard := c.heard.Load(); heard != nil {
		theirs = flowOf(heard.LineReport, len(c.cells), now.Sub(heard.at))
		own.addCounts(heard.LineReport)
	}
	theirs.addCounts(report)
	if c.bucketType.Linearizable {
		own, theirs = theirs, own
	}
	carried := c.traffic()
	if carried.SentKeys > 0 {
		own.Unproven = 0
	}
	if carried.ReceivedKeys > 0 {
		theirs.Unproven = 0
	}
	status := connectionStatus{
		Cells:     c.cells,
		Opened:    wallTime().Add(c.opened.Sub(now)),
		Outgoing:  own,
		Incoming:  theirs,
		OtherRole: c.otherRole,
	}
	if c.canAsk {
		status.AskAt = c.s.config.Cluster.Self()
	}
	return status
}

// addCounts adds the counts from the receiving site's report r to f. A comparison is shown as
// running until the receiver has counted the keys that still differ.
func (f *flowStatus) addCounts(r *ringdv1.LineReport) {
	f.KeysDiffering = r.KeysDiffering
	f.Comparing = max(f.Comparing, int(r.CellsCounting))
}

// flowOf converts a report of the given age to a flowStatus. The report may be nil.
func flowOf(r *ringdv1.LineReport, cells int, age time.Duration) flowStatus {
	f := flowStatus{
		Uncopied:     max(0, cells-int(r.GetCellsCopied())),
		Comparing:    int(r.GetCellsComparing()),
		Failing:      int(r.GetCellsFailing()),
		KeysUnderWay: r.GetKeysUnderWay(),
		Lag:          time.Duration(r.GetLagMs()) * time.Millisecond,
		Error:        printable(r.GetError()),
		Diverged:     r.GetDiverged(),
	}
	f.Unproven = f.Uncopied
	made := wallTime().Add(-age)
	f.Behind = max(f.Uncopied, int(r.GetCellsBehind()))
	if f.Uncopied == 0 {
		f.Progress.CaughtUp = made.Add(-f.Lag)
		f.Progress.RelayLag = time.Duration(min(r.GetRelayLagMs(),
			uint64(state.RelayLagMax.Milliseconds()))) * time.Millisecond
	}
	if r != nil && r.ComparedSecondsAgo != nil {
		f.Progress.Compared = made.Add(-time.Duration(r.GetComparedSecondsAgo()) * time.Second)
	}
	if age > newsWithin {
		f.Lag, f.Behind = f.Lag+age, cells
	}
	return f
}

func (c *connection) traffic() Traffic {
	totals := c.worker.status().Totals
	t := Traffic{
		SentKeys:      uint64(totals.SentKeys),
		ReceivedKeys:  uint64(totals.ReceivedKeys),
		SentBytes:     c.sentBytes.Load(),
		ReceivedBytes: c.receivedBytes.Load(),
	}
	if c.bucketType.Linearizable {
		t.SentKeys, t.ReceivedKeys = 0, t.SentKeys
		if heard := c.heard.Load(); heard != nil {
			t.SentKeys = heard.MirroredKeys
		}
	}
	return t
}

// reporter sends the reports of a connection, which also show that the connection is alive.
type reporter struct {
	conn   *connection
	last   *ringdv1.LineReport
	lastAt time.Time
}

func (r *reporter) sendIfDue(now time.Time) error {
	report := r.conn.report()
	if r.last != nil && r.last.ComparedSecondsAgo != nil {
		r.last.ComparedSecondsAgo = report.ComparedSecondsAgo // a growing age alone does not trigger a report
	}
	if r.last != nil {
		// A change of the relay lag (how far this site is behind its own source sites) alone does not
		// trigger a report. The receiver applies that lag to the time of the report that carried it.
		r.last.RelayLagMs = report.RelayLagMs
	}
	if proto.Equal(report, r.last) && now.Sub(r.lastAt) < reportEvery {
		return nil
	}
	r.last, r.lastAt = report, now
	body, err := proto.Marshal(report)
	if err != nil {
		return err
	}
	return r.conn.send(kindReport, body)
}
