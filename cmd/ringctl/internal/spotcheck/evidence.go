package spotcheck

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// Evidence is what a job remembers of the cluster and of its own writes. It is safe for concurrent use.
type Evidence struct {
	mu struct {
		sync.Mutex
		evidenceState
	}
}

// evidenceState is the stored form of an Evidence.
type evidenceState struct {
	Cluster clusterMark             `json:"cluster"`
	Types   map[string]*typeSamples `json:"types,omitempty"`
	// Members has the ids of the members that stored data when the last run began.
	Members []string `json:"members,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (e *Evidence) MarshalJSON() ([]byte, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return json.Marshal(e.mu.evidenceState)
}

// UnmarshalJSON implements json.Unmarshaler.
func (e *Evidence) UnmarshalJSON(text []byte) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return json.Unmarshal(text, &e.mu.evidenceState)
}

// New returns the evidence of a job that has written nothing yet.
func New(ctx context.Context, cluster records.BulkClient) (*Evidence, error) {
	e := new(Evidence)
	err := cluster.Retry(ctx, func(ctx context.Context) error {
		status, err := cluster.Client.Admin().Status(ctx, &ringdv1.StatusRequest{})
		if err != nil {
			return err
		}
		e.mu.Members = storingMembers(status)
		e.mu.Cluster, err = markCluster(ctx, cluster.Client, nil)
		return err
	})
	return e, err
}

// Doubt is a reason to repeat the writes of an earlier run.
type Doubt struct {
	// BucketType is the type whose keys may be missing. It is empty if that holds for all types.
	BucketType string
	Reason     string
}

// ClusterDoubts returns the reasons for which the cluster may have undone writes of an earlier run, even if
// their keys exist. It reads no keys. The receiver is nil if the journal of that run has no evidence.
func (e *Evidence) ClusterDoubts(ctx context.Context, cluster records.BulkClient) ([]Doubt, error) {
	if e == nil {
		return []Doubt{{Reason: "an earlier release has recorded the progress, so it can't be checked"}}, nil
	}
	err := e.CheckCluster(ctx, cluster)
	if errors.Is(err, ErrRolledBack) {
		return []Doubt{{Reason: err.Error()}}, nil
	}
	if err != nil {
		return nil, err
	}
	return e.memberDoubts(ctx, cluster)
}

// Doubts is like ClusterDoubts, and also reads the samples.
func (e *Evidence) Doubts(ctx context.Context, cluster records.BulkClient) ([]Doubt, error) {
	ofCluster, err := e.ClusterDoubts(ctx, cluster)
	if err != nil || len(ofCluster) > 0 && ofCluster[0].BucketType == "" {
		return ofCluster, err
	}
	found, err := e.CheckKeys(ctx, cluster)
	if err != nil {
		return nil, err
	}
	var doubts []Doubt
	isDoubted := make(map[string]bool)
	add := func(bucketType, reason string) {
		if !isDoubted[bucketType] {
			isDoubted[bucketType] = true
			doubts = append(doubts, Doubt{bucketType, reason})
		}
	}
	for _, gap := range found.Gaps {
		add(gap.BucketType, fmt.Sprintf("%s has lost keys since the earlier run", gap))
	}
	for _, d := range ofCluster {
		add(d.BucketType, d.Reason)
	}
	for _, name := range found.Unchecked {
		add(name, fmt.Sprintf("bucket type %s can't be checked: the user may not read its keys, or it has too many buckets", name))
	}
	return doubts, nil
}
