package stores

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"golang.org/x/sync/errgroup"
)

const mongoReplicaSet = "bench"

// MongoDB returns a replica set of MongoDB as a store. program is mongod, as a path or a name in PATH.
func MongoDB(program string, memoryMiB int) Kind {
	tuning := []string{
		// The cache is all that can be limited. MongoDB's default gives it up to half of a machine's memory.
		"--wiredTigerCacheSizeGB", fmt.Sprint(float64(memoryMiB) / 2 / 1024),
		// This is the smallest default, in MB. The default depends on the free disk space.
		"--oplogSize", "990",
		// No client reads old snapshots, for which the default keeps five minutes of overwritten values.
		"--setParameter", "minSnapshotHistoryWindowInSeconds=5",
	}
	return Kind{
		Name: "mongodb",
		Setup: fmt.Sprintf("MongoDB %s, a replica set of three, `%s`; a clustered collection; writes with w=majority and j=true, "+
			"not retryable; reads from the primary, with the read concern majority",
			mongoVersion(program), strings.Join(tuning, " ")),
		Missing: func() error {
			if _, err := exec.LookPath(program); err != nil {
				return fmt.Errorf("--mongod: %w: conda-forge has the package mongodb", err)
			}
			return nil
		},
		Start: func(ctx context.Context, dir string) (Cluster, error) {
			c := &mongoCluster{}
			if err := c.startReplicaSet(ctx, dir, program, tuning); err != nil {
				return nil, errors.Join(err, c.Close())
			}
			return c, nil
		},
	}
}

func mongoVersion(program string) string {
	out, _ := exec.Command(program, "--version").Output()
	var number string
	if _, err := fmt.Sscanf(string(out), "db version v%s", &number); err != nil {
		return "of unknown version"
	}
	return number
}

type mongoCluster struct {
	serverProcesses
	clients []*mongo.Client // one for each member; the first member is the primary
}

func (c *mongoCluster) startReplicaSet(ctx context.Context, dir, program string, tuning []string) error {
	ports, err := freePorts(members)
	if err != nil {
		return err
	}
	var all []bson.M
	for i, port := range ports {
		if err := c.startMember(ctx, dir, program, port, tuning); err != nil {
			return err
		}
		all = append(all, bson.M{"_id": i, "host": local(port), "priority": 0})
	}
	all[0]["priority"] = 1 // no other member can become the primary
	if err := mongoCommand(ctx, c.clients[0], "replSetInitiate", bson.M{"_id": mongoReplicaSet, "members": all}); err != nil {
		return err
	}
	return c.ready(ctx, c.awaitSecondaries)
}

func (c *mongoCluster) startMember(ctx context.Context, dir, program string, port int, tuning []string) error {
	name := fmt.Sprintf("mongod%d", len(c.all))
	data := filepath.Join(dir, name)
	if err := os.Mkdir(data, 0o700); err != nil {
		return err
	}
	args := []string{
		"--replSet", mongoReplicaSet, "--dbpath", data, "--bind_ip", "127.0.0.1", "--port",
		strconv.Itoa(port), "--nounixsocket",
	}
	if err := c.start(dir, name, program, append(args, tuning...)...); err != nil {
		return err
	}
	// A retryable write also writes a record of its session, which the other stores don't. Each
	// caller gets a connection.
	const settings = "directConnection=true&w=majority&journal=true&readConcernLevel=majority&retryWrites=false&maxPoolSize=0"
	one, err := mongo.Connect(options.Client().ApplyURI("mongodb://" + local(port) + "/?" + settings))
	if err != nil {
		return err
	}
	c.clients = append(c.clients, one)
	return c.ready(ctx, func(ctx context.Context) error { return one.Ping(ctx, nil) })
}

func mongoCommand(ctx context.Context, member *mongo.Client, name string, argument any) error {
	ctx, cancel := context.WithTimeout(ctx, BulkWithin)
	defer cancel()
	return member.Database("admin").RunCommand(ctx, bson.M{name: argument}).Err()
}

// awaitSecondaries returns when all members have the writes so far.
func (c *mongoCluster) awaitSecondaries(ctx context.Context) error {
	_, err := onAllMembers(c.database().Collection("ready")).InsertOne(ctx, bson.M{})
	return err
}

func (c *mongoCluster) database() *mongo.Database { return c.clients[0].Database("bench") }

// Checkpoint has all members write their dirty pages, as they do once a minute by themselves.
func (c *mongoCluster) Checkpoint(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, BulkWithin)
	defer cancel()
	if err := c.awaitSecondaries(ctx); err != nil {
		return err
	}
	var all errgroup.Group
	for _, member := range c.clients {
		all.Go(func() error { return mongoCommand(ctx, member, "fsync", 1) })
	}
	return all.Wait()
}

// Close implements Cluster.
func (c *mongoCluster) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), callWithin)
	defer cancel()
	for _, one := range c.clients {
		_ = one.Disconnect(ctx)
	}
	c.kill()
	return nil
}
