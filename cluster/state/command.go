package state

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/replica"
)

// Command is one change of the cluster state. Exactly one of the fields from Bootstrap to UpdateSettings is set.
type Command struct {
	Format           int                 `json:"format"`
	Bootstrap        *State              `json:"bootstrap,omitempty"`
	AddMember        *AddMember          `json:"add_member,omitempty"`
	StartMember      *StartMember        `json:"start_member,omitempty"`
	RemoveMember     *RemoveMember       `json:"remove_member,omitempty"`
	GiveUp           *GiveUp             `json:"give_up,omitempty"`
	Stage            *Stage              `json:"stage,omitempty"`
	Unstage          *Unstage            `json:"unstage,omitempty"`
	CommitPlan       *CommitPlan         `json:"commit_plan,omitempty"`
	FinishMoves      *FinishMoves        `json:"finish_moves,omitempty"`
	CancelMoves      *CancelMoves        `json:"cancel_moves,omitempty"`
	TakeTurn         *TakeTurn           `json:"take_turn,omitempty"`
	Leave            *Leave              `json:"leave,omitempty"`
	CreateBucketType *replica.BucketType `json:"create_bucket_type,omitempty"`
	UpdateBucketType *replica.BucketType `json:"update_bucket_type,omitempty"`
	CloseBucketType  *CloseBucketType    `json:"close_bucket_type,omitempty"`
	DeleteBucketType *DeleteBucketType   `json:"delete_bucket_type,omitempty"`
	TypeCleared      *TypeCleared        `json:"type_cleared,omitempty"`
	ShareType        *ShareType          `json:"share_type,omitempty"`
	MoveHome         *MoveHome           `json:"move_home,omitempty"`
	SetLink          *SetLink            `json:"set_link,omitempty"`
	Unlink           *Unlink             `json:"unlink,omitempty"`
	NoteProgress     *[]NoteProgress     `json:"note_progress,omitempty"`
	NoteLoss         *NoteLoss           `json:"note_loss,omitempty"`
	NoteOrigins      *NoteOrigins        `json:"note_origins,omitempty"`
	SetReadOnly      *SetReadOnly        `json:"set_read_only,omitempty"`
	AskComparison    *AskComparison      `json:"ask_comparison,omitempty"`
	ChangeAccounts   *account.Change     `json:"change_accounts,omitempty"`
	StepGossipKeys   *StepGossipKeys     `json:"step_gossip_keys,omitempty"`
	ClaimBackup      *ClaimBackup        `json:"claim_backup,omitempty"`
	ReportBackup     *ReportBackup       `json:"report_backup,omitempty"`
	AskBackup        *AskBackup          `json:"ask_backup,omitempty"`
	BeginJointWrites bool                `json:"begin_joint_writes,omitempty"`
	UpdateSettings   *Settings           `json:"update_settings,omitempty"`
	// TypeWas and SettingsWere optionally hold the values on which UpdateBucketType and
	// UpdateSettings are based. If the current values differ, the update is refused with
	// KindAborted.
	TypeWas      *replica.BucketType `json:"type_was,omitempty"`
	SettingsWere *Settings           `json:"settings_were,omitempty"`
	// WindowRaisedAt is the time of an UpdateSettings that raises Settings.OnceWindow, in Unix
	// milliseconds. State.ChangeSettings sets it.
	WindowRaisedAt int64 `json:"window_raised_at,omitempty"`
	// RevokesUntil, if not 0, revokes certificates of those whom the command removes or replaces: all that
	// were issued up to this time, in Unix milliseconds. State.Revoking and State.Admitting set it.
	RevokesUntil int64 `json:"revokes_until,omitempty"`
	// EndsGrants removes the grants on each bucket type that the command deletes, or whose name it uses
	// again. State.Prepare sets it.
	EndsGrants bool `json:"ends_grants,omitempty"`
	// HasCompoundIndex stops release 0.8, which would otherwise refuse the command's bucket type and go on
	// with a different state. State.Prepare sets it.
	HasCompoundIndex bool `json:"has_compound_index,omitempty"`
}

// commandFormat is the version of the persisted form of a Command.
const commandFormat = 1

// Encode returns the form of c that is written into the log.
func (c Command) Encode() ([]byte, error) {
	c.Format = commandFormat
	return json.Marshal(c)
}

// DecodeCommand is the inverse of Command.Encode. It returns an error if src has an unknown format
// or field. A member that finds such a command in the log must exit, because its state would diverge
// from that of the others.
func DecodeCommand(src []byte) (Command, error) {
	var c Command
	d := json.NewDecoder(bytes.NewReader(src))
	d.DisallowUnknownFields()
	if err := d.Decode(&c); err != nil {
		return c, fmt.Errorf("cluster: decoding a command that this ringd does not know: %w", err)
	}
	if c.Format != commandFormat {
		return c, fmt.Errorf("cluster: decoding command: it has format %d, and this ringd knows %d",
			c.Format, commandFormat)
	}
	return c, nil
}

// Apply returns the state after c. Before Bootstrap, s is nil. If c is refused, Apply returns s and
// an error of type *replica.Error. The outcome depends on s and c alone, so that all members come
// to the same state.
func (s *State) Apply(c Command) (*State, error) {
	if c.Bootstrap != nil {
		if s != nil {
			return s, replica.Errorf(replica.KindPrecondition, "can't bootstrap: the cluster already exists")
		}
		if err := c.Bootstrap.check(); err != nil {
			return nil, replica.Errorf(replica.KindInvalid, "%v", err)
		}
		return c.Bootstrap, nil
	}
	if s == nil {
		// KindUnavailable, so that a member that wants to join asks again.
		return nil, replica.Errorf(replica.KindUnavailable,
			"the cluster has not begun yet: it is still being bootstrapped")
	}
	if err := s.CheckOldMembers(c); err != nil {
		return s, err
	}
	next := s.clone()
	next.Version++
	if err := next.applyInPlace(c); err != nil {
		return s, err
	}
	if err := next.revoke(s, c); err != nil {
		return s, err
	}
	if c.EndsGrants {
		if err := next.endGrants(s); err != nil {
			return s, err
		}
	}
	if len(next.Moves) == 0 {
		next.MovesTotal = 0
	}
	return next, nil
}

// applyInPlace applies c to s in place. After an error, the caller must discard s.
func (s *State) applyInPlace(c Command) error {
	switch {
	case c.AddMember != nil:
		return s.addMember(c.AddMember.Member)
	case c.StartMember != nil:
		return s.startMember(*c.StartMember)
	case c.RemoveMember != nil:
		return s.removeMember(c.RemoveMember.ID)
	case c.GiveUp != nil:
		return s.giveUp(*c.GiveUp)
	case c.Stage != nil:
		return s.stage(*c.Stage)
	case c.Unstage != nil:
		return s.unstage()
	case c.CommitPlan != nil:
		return s.commitPlan(*c.CommitPlan)
	case c.FinishMoves != nil:
		return s.finishMoves(*c.FinishMoves)
	case c.CancelMoves != nil:
		return s.cancelMoves()
	case c.TakeTurn != nil:
		return s.takeTurn(*c.TakeTurn)
	case c.Leave != nil:
		return s.leave(*c.Leave)
	case c.CreateBucketType != nil:
		return s.createBucketType(*c.CreateBucketType)
	case c.UpdateBucketType != nil:
		return s.updateBucketType(c.TypeWas, *c.UpdateBucketType)
	case c.CloseBucketType != nil:
		return s.closeBucketType(*c.CloseBucketType)
	case c.DeleteBucketType != nil:
		return s.deleteBucketType(*c.DeleteBucketType)
	case c.TypeCleared != nil:
		return s.typeCleared(*c.TypeCleared)
	case c.ShareType != nil:
		return s.shareType(c.ShareType.Type)
	case c.MoveHome != nil:
		return s.moveHome(*c.MoveHome)
	case c.SetLink != nil:
		return s.setLink(*c.SetLink)
	case c.Unlink != nil:
		return s.unlink(*c.Unlink)
	case c.NoteProgress != nil:
		return s.noteProgress(*c.NoteProgress)
	case c.NoteLoss != nil:
		return s.noteLoss(c.NoteLoss.Types)
	case c.NoteOrigins != nil:
		return s.noteOrigins(*c.NoteOrigins)
	case c.SetReadOnly != nil:
		return s.setReadOnly(*c.SetReadOnly)
	case c.AskComparison != nil:
		return s.askComparison(*c.AskComparison)
	case c.ChangeAccounts != nil:
		return s.changeAccounts(*c.ChangeAccounts)
	case c.StepGossipKeys != nil:
		return s.stepGossipKeys(*c.StepGossipKeys)
	case c.ClaimBackup != nil:
		return s.claimBackup(*c.ClaimBackup)
	case c.ReportBackup != nil:
		return s.reportBackup(*c.ReportBackup)
	case c.AskBackup != nil:
		return s.askBackup(*c.AskBackup)
	case c.BeginJointWrites:
		return s.beginJointWrites()
	case c.UpdateSettings != nil:
		return s.updateSettings(c.SettingsWere, *c.UpdateSettings, c.WindowRaisedAt)
	}
	return replica.Errorf(replica.KindInternal, "applying command: the command is empty")
}

// IsRefusal reports whether err is a definite refusal of a command or a call. Repeating it would not help.
func IsRefusal(err error) bool {
	switch replica.KindOf(err) {
	case replica.KindPrecondition, replica.KindInvalid, replica.KindNotFound:
		return true
	}
	return false
}
