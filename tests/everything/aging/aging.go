// Package aging writes a history into the data directories of a stopped cluster. It leaves what years
// of crashes, departed members and deleted bucket types would leave, and takes a second.
package aging

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
)

// History counts what has happened to a cluster.
type History struct {
	// Each crash and each replaced member has ended one actor in every partition and class.
	Crashes, ReplacedMembers int
	Gateways, DeletedTypes   int
	// GRPC and Gossip are the last addresses of the departed members and gateways. Members may dial them.
	GRPC, Gossip string
}

// Aged is a cluster with a history.
type Aged struct {
	History
	state *state.State
	// Departed has the IDs of the replaced members and the gateways.
	Departed []ring.MemberID
}

// Write adds h to the data directories of all members, each of which must own every partition. It
// removes the raft logs, so the cluster then needs "ringctl recover".
func (h History) Write(dirs []string) (*Aged, error) {
	a := &Aged{History: h}
	stored, err := os.ReadFile(filepath.Join(dirs[0], datadir.StateFile))
	if err != nil {
		return nil, err
	}
	a.state, err = state.Decode(stored)
	if err != nil {
		return nil, err
	}
	a.ageState()
	encoded, err := a.state.Encode()
	if err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		err = errors.Join(err,
			os.WriteFile(filepath.Join(dir, datadir.StateFile), datadir.WithChecksumLine(encoded), 0o600),
			os.RemoveAll(filepath.Join(dir, datadir.RaftDir)),
			a.addPeers(dir),
			a.addActors(dir))
	}
	return a, err
}

func (a *Aged) ageState() {
	s := a.state
	s.Removed = make(map[ring.MemberID]bool)
	for range a.ReplacedMembers + a.Gateways {
		var id ring.MemberID
		binary.BigEndian.PutUint64(id[:], rand.Uint64())
		a.Departed = append(a.Departed, id)
		s.Removed[id] = true
		s.Version++
	}
	if s.DeletedTypes == nil {
		s.DeletedTypes = make(map[string]replica.DeletedType)
	}
	for i := range a.DeletedTypes {
		s.Version++
		number := uint64(s.Ring.Epoch().Generation)<<40 + s.Version
		s.DeletedTypes[fmt.Sprint("former-", i)] = replica.DeletedType{Number: number, Class: s.Ring.Replicas()}
	}
}

// peersFile is the content of datadir.PeersFile.
type peersFile struct {
	Format int                            `json:"format"`
	Peers  map[ring.MemberID]datadir.Peer `json:"peers"`
}

func readPeers(dir string) (file peersFile, _ error) {
	stored, err := os.ReadFile(filepath.Join(dir, datadir.PeersFile))
	if err != nil {
		return file, err
	}
	err = json.Unmarshal(stored, &file)
	return file, err
}

func (a *Aged) addPeers(dir string) error {
	file, err := readPeers(dir)
	if err != nil {
		return err
	}
	for _, id := range a.Departed {
		file.Peers[id] = datadir.Peer{ID: id, GRPC: a.GRPC, Gossip: a.Gossip, Starts: 1}
	}
	encoded, err := json.MarshalIndent(file, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, datadir.PeersFile), datadir.WithChecksumField(encoded), 0o600)
}

// DepartedPeers returns how many addresses of departed members and gateways a data directory still has.
func (a *Aged) DepartedPeers(dir string) (n int, _ error) {
	file, err := readPeers(dir)
	for id := range file.Peers {
		if a.state.Removed[id] {
			n++
		}
	}
	return n, err
}

// actors returns the ended actors of one partition and class.
func (a *Aged) actors(p ring.PartitionID, class int) (v causal.Vector) {
	random := rand.New(rand.NewPCG(uint64(p), uint64(class)))
	for range a.Crashes + a.ReplacedMembers {
		const belowReserved = 1 << 55
		v = v.With(causal.Dot{Actor: replica.NewActor(random.Uint64N(belowReserved), class), Counter: 1 + random.Uint64N(1000)})
	}
	return v
}

// addActors adds the ended actors to the stored seen vectors: those of the classes n=Replicas and n=all.
func (a *Aged) addActors(dir string) (err error) {
	options := pebblestore.DefaultOptions()
	store, err := pebblestore.Open(filepath.Join(dir, datadir.StoreDir), options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	var batch storage.Batch
	replicas := a.state.Ring.Replicas()
	for p := range ring.PartitionID(a.state.Ring.Partitions()) {
		key := storage.AppendPartitionMetaKey(nil, uint32(p), "seen")
		var seen causal.Vector
		var malformed error
		err := store.Scan(key, storage.Successor(key), func(_, record []byte) bool {
			seen, malformed = causal.DecodeVector(record[1 : len(record)-crc32.Size])
			return false
		})
		if err := errors.Join(err, malformed); err != nil {
			return err
		}
		seen = seen.Join(a.actors(p, replicas)).Join(a.actors(p, replica.CopyClass(replicas)))
		const recordVersion = 1
		record := causal.AppendVector([]byte{recordVersion}, seen)
		batch.Set(key, binary.BigEndian.AppendUint32(record, crc32.Checksum(record, crc32.MakeTable(crc32.Castagnoli))))
	}
	commit, err := store.Apply(&batch)
	if err != nil {
		return err
	}
	return commit.Wait()
}

// Context returns the context that a client would have read if every ended actor had written a key.
// A put with it gives the key that history. The bucket type has n=all if isEverywhere is true.
func (a *Aged) Context(bucketType, bucket, key string, isEverywhere bool) []byte {
	class := a.state.Ring.Replicas()
	if isEverywhere {
		class = replica.CopyClass(class)
	}
	p := a.state.ObjectPartition(replica.Key{Type: bucketType, Bucket: bucket, Key: key})
	return causal.Seal(causal.NewContextKey(a.state.Secret), bucketType, bucket, key, causal.Context{Seen: a.actors(p, class)})
}
