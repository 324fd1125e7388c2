package sites_test

import (
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// TestBothKindsOfType has what a link promises for plain types and for mirrors alike, although other code carries each.
func TestBothKindsOfType(t *testing.T) {
	t.Parallel()
	for kind, isStrict := range map[string]bool{"plain": false, "mirror": true} {
		for name, test := range map[string]func(*pair){
			"full disk":              testFullDisk,
			"full disk in long copy": testFullDiskInLongCopy,
			"broken line":            testBrokenLine,
			"silent line":            testSilentLine,
			"emptied source":         testEmptiedSource,
			"emptied reader":         testEmptiedReader,
		} {
			t.Run(kind+"/"+name, func(t *testing.T) {
				t.Parallel()
				p := &pair{T: t, source: startFragile(t, "source"), reader: startFragile(t, "reader"), isStrict: isStrict}
				p.source.create(&ringdv1.BucketType{Name: "t", Strict: isStrict})
				test(p)
			})
		}
	}
}

// pair is two sites, between which the type "t" travels one way.
type pair struct {
	*testing.T
	source, reader *fragileSite
	isStrict       bool
}

// slowRate makes the copy of fillSlowly last for minutes.
const slowRate = 4 << 10

func (p *pair) fillSlowly() { p.source.fill("t", "k", 100, strings.Repeat("v", 2*slowRate)) }

// link has one of the sites dial the other. A new rate ends the line that was open.
func (p *pair) link(dialler *fragileSite, rate uint64) {
	p.Helper()
	r := p.reader.request(p.source.testSite, "t")
	if r.Direction = pull; dialler == p.source {
		r = p.source.request(p.reader.testSite, "t")
		r.Direction = push
	}
	r.CopyRate = &rate
	must(p.T, dialler.tryLink(r))
}

func onlyFlow(t *ringdv1.LinkedType) *ringdv1.LinkFlow {
	if t.Outgoing != nil {
		return t.Outgoing
	}
	return t.Incoming
}

// awaitBoth waits until both sites show a status.
func (p *pair) awaitBoth(is func(*ringdv1.LinkedType) bool) {
	p.Helper()
	p.source.awaitStatus(is)
	p.reader.awaitStatus(is)
}

func isWell(t *ringdv1.LinkedType) bool {
	return isCaughtUp(t) && onlyFlow(t).CellsFailing == 0 && t.Error+onlyFlow(t).Error == ""
}

func failsWith(text string) func(*ringdv1.LinkedType) bool {
	return func(t *ringdv1.LinkedType) bool {
		return onlyFlow(t).CellsFailing > 0 && strings.Contains(onlyFlow(t).Error, text)
	}
}

func isRetryingAfter(text string) func(*ringdv1.LinkedType) bool {
	return func(t *ringdv1.LinkedType) bool {
		f := onlyFlow(t)
		return t.CellsConnected == t.Cells && f.CellsFailing == 0 && strings.HasPrefix(f.Error, "retrying") && strings.Contains(f.Error, text)
	}
}

const diskIsFull = "nearly full"

func (s *testSite) setDiskFull(isFull bool) {
	s.t.Helper()
	settings := map[string]string{"disk_reserve_bytes": map[bool]string{true: "900TiB", false: "1MiB"}[isFull]}
	must(s.t, errOf(s.client().Admin().UpdateSettings(s.t.Context(), &ringdv1.UpdateSettingsRequest{Values: settings})))
	s.await("the disk is as it was set", "true", func() (any, error) {
		_, err := s.bucket("default").Put(s.t.Context(), "probe", nil, client.Overwrite())
		return (err != nil) == isFull, nil
	})
}

func testFullDisk(p *pair) {
	p.link(p.reader, 0)
	p.awaitBoth(isWell)
	p.reader.setDiskFull(true)
	p.source.put("t", "k", "v")
	p.awaitBoth(failsWith(diskIsFull))

	// Every answer has the error, while one line ends and the next one opens.
	p.link(p.reader, 1<<30)
	answers := 0
	p.reader.await("enough answers", "50", func() (any, error) {
		for _, s := range []*fragileSite{p.source, p.reader} {
			status := s.links()[0].Types[0]
			if f := onlyFlow(status); !failsWith(diskIsFull)(status) || f.Keys > 0 || f.CellsBehind == 0 || f.Lag.AsDuration() == 0 {
				p.Fatalf("%s shows %v", s.name, status)
			}
		}
		answers++
		return answers, nil
	})

	p.reader.setDiskFull(false)
	p.reader.awaitValues("t", "k", "v")
	p.awaitBoth(isWell)
}

func testFullDiskInLongCopy(p *pair) {
	p.fillSlowly()
	p.reader.setDiskFull(true)
	p.link(p.source, slowRate)
	p.awaitBoth(failsWith(diskIsFull))
	p.reader.setDiskFull(false)
	p.link(p.source, slowRate+1)
	p.awaitBoth(isRetryingAfter(diskIsFull))
	p.link(p.source, 0)
	p.awaitBoth(isWell)
	p.reader.awaitKeys("t", 100)
}

func testBrokenLine(p *pair) {
	p.fillSlowly()
	p.link(p.reader, slowRate)
	p.reader.awaitStatus(func(t *ringdv1.LinkedType) bool { return t.Incoming.Keys > 0 })
	must(p.T, p.source.cluster.Restart(p.Context(), "m1"))
	p.link(p.reader, slowRate)
	p.reader.awaitStatus(func(t *ringdv1.LinkedType) bool { // the source may have refused a request before it closed the line
		return isRetryingAfter("the connection ended")(t) || isRetryingAfter("the member is starting, or stopping")(t)
	})
	p.link(p.reader, 0)
	p.awaitBoth(isWell)
}

// A line that falls silent shows in the lag as soon as the help of "site status" says, long before the line ends.
func testSilentLine(p *pair) {
	const shownWithin = 8 * time.Second
	r := p.reader.request(p.source.testSite, "t")
	r.Direction = pull
	line := p.reader.linkByCable(p.source.testSite, r)
	p.awaitBoth(isWell)
	line.isSilent.Store(true)
	p.source.put("t", "k", "v")
	written := time.Now()
	p.reader.await("the line has ended", "true", func() (any, error) {
		age, isUp := time.Since(written), false
		for _, s := range []*fragileSite{p.source, p.reader} {
			status := s.links()[0].Types[0]
			if lag := onlyFlow(status).Lag.AsDuration(); lag < age-shownWithin {
				p.Fatalf("%s shows a lag of %v, while a write of %v ago has not arrived", s.name, lag, age)
			}
			isUp = isUp || status.CellsConnected > 0
		}
		return !isUp, nil
	})
}

// The reader keeps its keys, and both sites say that they differ. A plain type goes on, and a mirror waits for a person.
func testEmptiedSource(p *pair) {
	p.source.fill("t", "k", 20, "v")
	p.link(p.source, 0)
	p.awaitBoth(isWell)
	p.source.loseStore()
	p.source.put("t", "new", "v")
	if p.isStrict {
		p.reader.awaitStopped(p.source.testSite)
		p.source.awaitStopped(p.reader.testSite)
		p.reader.awaitKeys("t", 20)
		return
	}
	p.reader.awaitValues("t", "new", "v")
	must(p.T, p.reader.askComparison(p.source.testSite, "t"))
	p.awaitBoth(func(t *ringdv1.LinkedType) bool { return isWell(t) && onlyFlow(t).KeysDiffering == 20 })
	p.reader.awaitKeys("t", 21)
}

func testEmptiedReader(p *pair) {
	p.source.fill("t", "k", 20, "v")
	p.link(p.reader, 0)
	p.awaitBoth(isWell)
	p.reader.loseStore()
	p.source.put("t", "new", "v")
	p.reader.awaitKeys("t", 21)
	p.awaitBoth(isWell)
	p.source.awaitKeys("t", 21)
}
