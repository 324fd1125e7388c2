package audit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
)

// Outcome says how a request ended.
type Outcome string

// The outcomes. Events with OK and Unknown are always written. The others are left out if there are too many.
const (
	OK              Outcome = "ok"              // an administrative action was carried out
	Unknown         Outcome = "unknown"         // an administrative action may have been carried out
	Failed          Outcome = "failed"          // an administrative action was allowed, but failed
	Unauthenticated Outcome = "unauthenticated" // the caller did not prove who it is
	Denied          Outcome = "denied"          // the user lacks a grant
	Rejected        Outcome = "rejected"        // a connection lacks the required TLS or certificate
	Allowed         Outcome = "allowed"         // a caller logged in with a member's certificate
	Omitted         Outcome = "omitted"         // a summary line that counts the events dropped by rate limiting
)

// Event is one line of the log.
type Event struct {
	// Time is set by the log.
	Time time.Time `json:"time"`
	// User is the caller's authenticated name. If the outcome is Unauthenticated, it is the name that
	// the caller claimed.
	User    string         `json:"user"`
	Address netip.AddrPort `json:"address"`
	Action  string         `json:"action"`
	Object  string         `json:"object"`
	Outcome Outcome        `json:"outcome"`
	Reason  string         `json:"reason,omitempty"`
	// Count is the number of dropped events, in a line whose outcome is Omitted.
	Count int `json:"count,omitempty"`
}

const (
	// These rate limits apply to all events except those with the outcome OK or Unknown. In each
	// period, the log writes at most linesMax events, and at most similarMax with the same host, user
	// and action. So one misconfigured program does not hide the refusals of all other callers.
	period     = time.Minute
	linesMax   = 600
	similarMax = 20
	// userRunesMax and textRunesMax limit the length of the fields that clients control.
	userRunesMax = 100
	textRunesMax = 2000
)

// rateLimitKey groups the events that share the limit similarMax.
type rateLimitKey struct {
	host         netip.Addr
	user, action string
}

// Log is an audit log. It is safe for concurrent use.
type Log struct {
	file      rotatingFile
	logger    *slog.Logger
	refusals  atomic.Uint64
	unwritten atomic.Uint64
	mu        struct {
		sync.Mutex
		// These counters are reset at the end of each rate-limiting period.
		lines, omitted int
		similar        map[rateLimitKey]int
	}
}

// Open returns the log at path, which may be Stdout. Refused requests are also reported to logger,
// as are lines that can't be written.
func Open(path string, logger *slog.Logger) (*Log, error) {
	l := &Log{file: rotatingFile{path: path, bytesMax: fileBytesMax}, logger: logger}
	l.file.acts = &rotatingFile{path: path + ".acts", bytesMax: fileBytesMax}
	l.mu.similar = make(map[rateLimitKey]int)
	err := l.file.append(nil, false)
	if errors.Is(err, syscall.EIO) {
		err = fmt.Errorf("%w; if that lasts, move the file away", err)
	}
	return l, err
}

// Record writes an event. If it is an action that may have had an effect, it is on the disk when
// Record returns.
func (l *Log) Record(e Event) {
	refusal := e.Outcome == Unauthenticated || e.Outcome == Denied
	if refusal {
		l.refusals.Add(1)
	}
	e.User = shorten(e.User, userRunesMax)
	act := e.Outcome == OK || e.Outcome == Unknown
	if !act && !l.allow(e) {
		return
	}
	e.Object = shorten(e.Object, textRunesMax)
	e.Reason = shorten(e.Reason, textRunesMax)
	if refusal {
		event.AccessRefused.Report(l.logger, "user", e.User, "address", e.Address, "action",
			e.Action, "reason", e.Reason)
	}
	l.write(e, act)
}

func shorten(text string, runes int) string {
	if len(text) <= runes {
		return text
	}
	return fmt.Sprintf("%.*s", runes, text)
}

// allow counts e, and reports whether it is within the limits of this period.
func (l *Log) allow(e Event) bool {
	key := rateLimitKey{e.Address.Addr(), e.User, e.Action}
	if e.Outcome == Unauthenticated {
		key.user = "" // Otherwise a caller could evade the limit by claiming different names.
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.lines >= linesMax || l.mu.similar[key] >= similarMax {
		l.mu.omitted++
		return false
	}
	l.mu.lines++
	l.mu.similar[key]++
	return true
}

func (l *Log) write(e Event, durably bool) {
	e.Time = clock.Wall().UTC()
	line, err := json.Marshal(e)
	if err == nil {
		err = l.file.append(append(printable(line), '\n'), durably)
	}
	if err != nil {
		l.unwritten.Add(1)
		event.AuditUnwritten.Report(l.logger, "line", string(line), "error", err)
	}
}

// printable escapes the unprintable characters that encoding/json leaves in line, since a terminal
// might interpret or hide them.
func printable(line []byte) []byte {
	var out []byte
	for _, r := range string(line) {
		if unicode.IsPrint(r) {
			out = utf8.AppendRune(out, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
	}
	return out
}

// Run resets the rate limits once a minute, until ctx ends. Each time, it logs how many events were
// dropped.
func (l *Log) Run(ctx context.Context) {
	tick := time.NewTicker(period)
	defer tick.Stop()
	defer l.endPeriod()
	for {
		select {
		case <-tick.C:
			l.endPeriod()
		case <-ctx.Done():
			return
		}
	}
}

func (l *Log) endPeriod() {
	l.mu.Lock()
	omitted := l.mu.omitted
	l.mu.lines, l.mu.omitted = 0, 0
	clear(l.mu.similar)
	l.mu.Unlock()
	if omitted > 0 {
		l.write(Event{Outcome: Omitted, Count: omitted}, false)
	}
}

// Refusals returns how many refused requests were recorded, including those that rate limiting kept out of the log.
func (l *Log) Refusals() uint64 { return l.refusals.Load() }

// Unwritten returns how many lines could not be written.
func (l *Log) Unwritten() uint64 { return l.unwritten.Load() }
