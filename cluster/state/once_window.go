package state

import (
	"slices"
	"time"
)

// WindowRaise records a raise of Settings.OnceWindow. A raise does not prolong the receipts that exist,
// so an idempotency key from before it has to be refused as early as before.
type WindowRaise struct {
	// From is the window before the raise.
	From time.Duration `json:"from"`
	// Until is the latest timestamp of an idempotency key whose receipt may expire after From, in Unix
	// milliseconds.
	Until int64 `json:"until"`
}

// raiseMargin is how long after a raise new idempotency keys still get the earlier window. A key's
// timestamp may be a minute ahead, and a member may learn of the raise late.
const raiseMargin = 2 * time.Minute

// OnceWindowAt returns how long the receipt of an idempotency key with the given timestamp certainly lasts.
func (s *State) OnceWindowAt(timestamp time.Time) time.Duration {
	window := s.Settings.OnceWindow
	for _, r := range s.WindowRaises {
		if timestamp.UnixMilli() <= r.Until {
			window = min(window, r.From)
		}
	}
	return window
}

// ChangeSettings returns the command that replaces the settings at the given time of day. It returns an
// error of KindPrecondition if some member's release does not support the change.
func (s *State) ChangeSettings(to Settings, now time.Time) (Command, error) {
	c := Command{UpdateSettings: &to, SettingsWere: new(s.Settings)}
	if err := s.checkAllKnow(to); err != nil {
		return c, err
	}
	if err := s.CheckOldMembers(c); err != nil || to.OnceWindow <= s.Settings.OnceWindow {
		return c, err
	}
	c.WindowRaisedAt = now.UnixMilli()
	return c, s.checkKeepsWindowRaises()
}

func (s *State) checkKeepsWindowRaises() error {
	return s.checkAllHave(capabilityWindowRaises, "that can forget a raise of once_window")
}

// isUntimedRaise reports whether c raises the window without Command.WindowRaisedAt, although all members
// could record the raise.
func (s *State) isUntimedRaise(c Command) bool {
	isCurrent := c.SettingsWere == nil || *c.SettingsWere == s.Settings
	raises := c.UpdateSettings != nil && c.UpdateSettings.OnceWindow > s.Settings.OnceWindow
	return isCurrent && raises && c.WindowRaisedAt == 0 && s.Has(capabilityWindowRaises)
}

// recordWindowRaise records that the window has just been raised from the given one, at a time in Unix
// milliseconds.
func (s *State) recordWindowRaise(from time.Duration, at int64) error {
	if at == 0 {
		return nil // releases before 0.9 give no time, and all members have to apply their commands alike
	}
	if err := s.checkKeepsWindowRaises(); err != nil {
		return err
	}
	raise := WindowRaise{From: from, Until: at + raiseMargin.Milliseconds()}
	// The new entry replaces each one whose keys it refuses at least as early.
	s.WindowRaises = slices.DeleteFunc(s.WindowRaises, func(r WindowRaise) bool {
		isCovered := r.From >= from && r.Until <= raise.Until
		return isCovered || r.Until < at-from.Milliseconds()
	})
	s.WindowRaises = append(s.WindowRaises, raise)
	return nil
}
