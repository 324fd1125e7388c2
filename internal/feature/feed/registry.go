package feed

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"strings"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

const (
	// groupsMax limits the consumer groups of a bucket type. Each group needs one key per partition,
	// and a single registry key lists all groups.
	groupsMax = 1024
	// groupsOfUserMax limits the consumer groups of a bucket type that one user may create, so that no
	// user can exhaust groupsMax.
	groupsOfUserMax = 64
)

// registryBucket is the bucket that stores each bucket type's groupRegistry, keyed by the type's
// name. A group that is also called "groups" causes no collision, because its keys contain slashes.
const registryBucket = "groups"

const registryVersion = 1

// groupRegistry lists the consumer groups of a bucket type. It is stored in one strict
// (linearizable) key, and updated by compare-and-set.
type groupRegistry struct {
	Version int `json:"version"`
	// ID is random, and is the prefix of all entry IDs, which appear in the names of the groups'
	// keys. If a key has no entry, this prefix shows whether its group was deleted from this
	// registry, or belonged to an earlier registry that was lost.
	ID     string          `json:"id"`
	Groups []registryEntry `json:"groups"`
	// RefusesNew is true if unregistered groups may not read. It is set by restoring a backup that
	// doesn't list its groups, since any group may then have been reading the original cluster.
	RefusesNew bool `json:"refuses_new,omitempty"`
	// RestoredFrom has the IDs of the clusters whose backups of the type were restored here, the latest last.
	RestoredFrom []string `json:"restored_from,omitempty"`
	// AfterDeletion is the replica.DeletedType.Number of the last deletion of the type's name before these
	// groups began, or 0 if there was none. Groups in stageTypeDeleted are older. Invariant: nothing in the
	// registry belongs to a type that was created after a later deletion. It is nil if a release before 0.7 has written the registry last.
	AfterDeletion *uint64 `json:"after_deletion,omitempty"`

	// isOutdated is true if the stored registry does not show yet that its type was deleted.
	isOutdated bool
}

// registryEntry is what the registry knows about a group.
type registryEntry struct {
	Name   string     `json:"name"`
	Bucket []byte     `json:"bucket,omitempty"`
	Stage  groupStage `json:"stage"`
	// ID is random, and new whenever the group starts over. So a late write for a deleted group
	// can't change the positions of a new group with the same name.
	ID string `json:"id,omitempty"`
	// Feed is the ID of the change feed (replica.Feed.ID) that the group's positions refer to.
	Feed uint64 `json:"feed,omitempty"`
	// User is the group's owner, to whose quota of groups it is charged. It is empty if the group was
	// created while accounts were off, by a restore, or by an administrator in a release before 0.9.
	// The next user who joins then becomes the owner.
	User string `json:"user,omitempty"`
	// IgnoresHashed is true if the group's legacy keys (see hashedTag) still exist but must be ignored.
	// The user who deleted the group was not allowed to remove them.
	IgnoresHashed bool `json:"ignores_hashed,omitempty"`
}

// groupStage is a group's lifecycle stage. It determines what a joining reader has to do.
type groupStage string

const (
	// stageBeginning means that the group is not fully initialized. A joining reader has to create the
	// missing feed positions, or copy them from the legacy keys (see hashedTag).
	stageBeginning groupStage = "beginning"
	// stageReading means that the group is initialized. If one of its positions is missing, it has been
	// lost.
	stageReading groupStage = "reading"
	// stageRestored means that the group came with a backup of another cluster. Readers are refused,
	// because its positions are valid only there.
	stageRestored groupStage = "restored"
	// stageTypeDeleted means that the group has read a bucket type that was deleted since. Readers of a
	// new type with that name are refused, because no event reports that the old keys are gone.
	stageTypeDeleted groupStage = "type_deleted"
	// stageDeleting means that the group is being deleted. Readers are refused, because some positions
	// may be gone.
	stageDeleting groupStage = "deleting"
	// stageDeleted marks the tombstone of a deleted group, and tells the next reader to create the
	// group afresh. Without it, that reader would be refused (see groupRegistry.RefusesNew), or would
	// resume from positions that an earlier release has stored.
	stageDeleted groupStage = "deleted"
)

// The reasons why a consumer group may not read its feed.
const (
	whyRestored    = "its bucket type was restored from another cluster, and its positions are valid only there"
	whyMayBeOld    = "its bucket type was restored from another cluster, and the backup does not say which groups are new (an operator can admit them all)"
	whySwitchedOff = "its feed was switched off, or reset by a recovery of the cluster"
	whyTypeDeleted = "its bucket type was deleted with all its keys"
	whyDeleting    = "its deletion has not finished"
	whyUnknown     = "it was deleted, or this is another cluster than the one that it has read"
	whyCorrupt     = "some of its positions are lost or damaged"
	whyExpired     = "it has been behind for longer than the feed's retention"
)

// refuse returns the error for a group that may have missed changes.
func refuse(group, why string) error {
	return replica.ReasonPositionRefused.Errorf(
		"group %q may have missed changes, because %s: drop what its readers have built, and delete the group to start over", group, why)
}

// exists reports whether e, which may be nil, is the entry of a group that was not deleted.
func (e *registryEntry) exists() bool { return e != nil && e.Stage != stageDeleted }

// checkOwner returns an error if the group belongs to another user. The entry may be nil.
func (e *registryEntry) checkOwner(by User) error {
	if !e.exists() || e.User == "" || e.User == by.Name || by.AdministersBucket {
		return nil
	}
	return replica.Errorf(replica.KindDenied,
		"group %q belongs to user %q: use a group of another name, or have an administrator assign this one to you",
		e.Name, e.User)
}

// whyRefused says why the group can't read a feed. It returns "" if it can.
func (e *registryEntry) whyRefused(feed replica.Feed) string {
	switch {
	case !e.exists():
		return whyUnknown
	case e.Stage == stageTypeDeleted:
		return whyTypeDeleted
	case e.Stage == stageRestored:
		return whyRestored
	case e.Stage == stageDeleting:
		return whyDeleting
	case e.Feed != feed.ID || !feed.IsOn():
		return whySwitchedOff
	}
	return ""
}

func (e *registryEntry) ownKeys(bucketType string) groupKeySet {
	return groupKeySet{group: e.Name, bucketType: bucketType, feed: e.Feed, tag: ownTag(string(e.Bucket)) + e.ID}
}

func (e *registryEntry) hashedKeys(bucketType string) groupKeySet {
	return groupKeySet{group: e.Name, bucketType: bucketType, feed: e.Feed, tag: hashedTag(string(e.Bucket))}
}

// mayHaveHashedKeys reports whether the group's positions may still be stored under its legacy keys
// (see hashedTag).
func (e *registryEntry) mayHaveHashedKeys() bool {
	return e.Stage == stageBeginning && !e.IgnoresHashed
}

// find returns the entry of a group, or nil.
func (r *groupRegistry) find(id GroupID) *registryEntry {
	i := slices.IndexFunc(r.Groups, func(e registryEntry) bool {
		return e.Name == id.Name && string(e.Bucket) == id.Bucket
	})
	if i >= 0 {
		return &r.Groups[i]
	}
	return nil
}

// knows reports whether the given legacy keys (see hashedTag) may belong to a registered group.
func (r *groupRegistry) knows(set groupKeySet) bool {
	return slices.ContainsFunc(r.Groups, func(e registryEntry) bool {
		return e.Name == set.group && hashedTag(string(e.Bucket)) == set.tag
	})
}

// hasDeleted reports whether the given keys belong to a group that was deleted from this registry.
// A reader that joins during the deletion may leave such keys behind.
func (r *groupRegistry) hasDeleted(set groupKeySet) bool {
	_, id, _ := strings.Cut(set.tag, ".")
	return strings.HasPrefix(id, r.ID+".") &&
		!slices.ContainsFunc(r.Groups, func(e registryEntry) bool { return e.ID == id && e.Stage != stageDeleted })
}

// add registers the given group, whose existing keys are in sets. The limits on the number of
// groups don't apply if it has unregistered legacy keys (see hashedTag), because then the group
// already exists.
func (r *groupRegistry) add(id GroupID, by User, sets map[groupKeySet][]string) (*registryEntry, error) {
	for set := range sets {
		if set.isHashed() && !r.knows(set) {
			return r.append(id, by.Name), nil
		}
	}
	ofUser := 0
	for _, e := range r.Groups {
		if e.User == by.Name {
			ofUser++
		}
	}
	// If a limit on the number of groups is reached, make room by dropping the user's oldest
	// tombstone of a deleted group. At worst, that group's next reader is refused, and the group has
	// to be deleted again.
	spare := slices.IndexFunc(r.Groups, func(e registryEntry) bool {
		return e.User == by.Name && e.Stage == stageDeleted && !e.IgnoresHashed
	})
	isTypeFull := len(r.Groups) >= groupsMax
	isUserFull := by.Name != "" && !by.AdministersType && ofUser >= groupsOfUserMax
	switch {
	case (isTypeFull || isUserFull) && spare >= 0:
		r.Groups = slices.Delete(r.Groups, spare, spare+1)
	case isTypeFull:
		return nil, replica.Errorf(replica.KindPrecondition,
			"bucket type %q has %d groups, the limit: delete one that is no longer used", id.Type, groupsMax)
	case isUserFull:
		return nil, replica.Errorf(replica.KindPrecondition,
			"user %q has created %d groups of bucket type %q, the limit: delete one, or have an administrator of the type create the group and assign it",
			by.Name, groupsOfUserMax, id.Type)
	}
	return r.append(id, by.Name), nil
}

func (r *groupRegistry) append(id GroupID, user string) *registryEntry {
	r.Groups = append(r.Groups, registryEntry{Name: id.Name, Bucket: []byte(id.Bucket), User: user})
	return &r.Groups[len(r.Groups)-1]
}

// dropDeleted removes the entries of deleted groups, unless they are still needed as tombstones
// (see stageDeleted).
func (r *groupRegistry) dropDeleted() {
	r.Groups = slices.DeleteFunc(r.Groups, func(e registryEntry) bool {
		return e.Stage == stageDeleted && !e.IgnoresHashed && !r.RefusesNew
	})
}

// decodeRegistry returns a bucket type's registry. The groups of a deleted type of that name are in
// stageTypeDeleted.
func decodeRegistry(clusterState *state.State, bucketType string, encoded []byte) (*groupRegistry, error) {
	deletion := clusterState.DeletedTypes[bucketType].Number
	if encoded == nil {
		return &groupRegistry{Version: registryVersion, ID: rand.Text()[:8], AfterDeletion: &deletion}, nil
	}
	r := new(groupRegistry)
	if err := json.Unmarshal(encoded, r); err != nil || r.Version != registryVersion {
		return nil, replica.Errorf(replica.KindPrecondition,
			"the list of the groups of bucket type %q was overwritten, or is from a later release", bucketType)
	}
	r.endEarlierType(deletion)
	return r, nil
}

func (g GroupManager) loadRegistry(ctx context.Context, bucketType string) (*groupRegistry, error) {
	encoded, _, err := strictKey{g.Backend, registryBucket, bucketType}.get(ctx)
	if err != nil {
		return nil, err
	}
	return decodeRegistry(g.Cluster.State(), bucketType, encoded)
}

// changeRegistry applies change to a bucket type's registry, and stores the result. It may call change several times.
func (g GroupManager) changeRegistry(ctx context.Context, bucketType string, change func(*groupRegistry) error) error {
	return strictKey{g.Backend, registryBucket, bucketType}.change(ctx, func(encoded []byte) (any, error) {
		r, err := decodeRegistry(g.Cluster.State(), bucketType, encoded)
		if err != nil {
			return nil, err
		}
		return r, change(r)
	})
}
