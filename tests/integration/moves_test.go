package integration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/clustertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/service"
)

// With n=1 or n=2, a request can't do without the owner that hands its slot over.
var typesDuringMoves = []string{
	`name:"plain" indexes:"n"`, `name:"one" n:1 sloppy:false`, `name:"all" everywhere:true`, `name:"counter" data:DATA_KIND_COUNTER`,
	`name:"set" n:2 data:DATA_KIND_SET`, `name:"strict" strict:true`, `name:"pair" n:2 strict:true`,
}

// requestsDuringMoves has methods and their requests. A # stands for a new number each time, at first 0.
var requestsDuringMoves = [][2]string{
	{"KV.Put", `key{bucket_type:"plain" bucket:"b" key:"#"} value:'{"n":1}' content_type:"application/json" options{pw{symbol:ALL}}`},
	{"KV.Get", `key{bucket_type:"plain" bucket:"b" key:"#"} pr{symbol:ALL} repair_blocking:true`},
	{"KV.ListKeys", `bucket_type:"plain" bucket:"b"`},
	{"Ranges.ListRange", `bucket_type:"plain" bucket:"b" limit:3 values:true`},
	{"Indexes.Query", `bucket_type:"plain" bucket:"b" index:"n" equal:"1" limit:3`},
	{"Writes.Insert", `bucket_type:"one" bucket:"b" prefix:"#" value:"v"`},
	{"Ranges.CountKeys", `bucket_type:"one" bucket:"b"`},
	{"KV.Delete", `key{bucket_type:"one" bucket:"c" key:"#"}`},
	{"KV.BatchPut", `requests{key{bucket_type:"all" bucket:"b" key:"#"}} requests{key{bucket_type:"all" bucket:"c" key:"#"}}`},
	{"KV.Get", `key{bucket_type:"all" bucket:"b" key:"#"}`},
	{"Counters.Increment", `key{bucket_type:"counter" bucket:"b" key:"#"} by:1`},
	{"DataTypes.Update", `key{bucket_type:"set" bucket:"b" key:"#"} changes{add:"e"}`},
	{"DataTypes.Fetch", `key{bucket_type:"set" bucket:"b" key:"#"}`},
	{"KV.Put", `key{bucket_type:"pair" bucket:"b" key:"#"} value:"{}" content_type:"application/json" if_absent:true`},
	{"Writes.Patch", `key{bucket_type:"pair" bucket:"b" key:"0"} patch:'{"n":2}'`},
	{"KV.Get", `key{bucket_type:"pair" bucket:"b" key:"#"}`},
	{"Transactions.Transact", `operations{put{key{bucket_type:"strict" bucket:"b" key:"#"}}} operations{put{key{bucket_type:"strict" bucket:"c" key:"#"}}}`},
	{"Locks.Acquire", `key{bucket_type:"strict" bucket:"locks" key:"#"} ttl{seconds:600}`},
	{"Services.Call", `service:"tally" key:"#" method:"add" body:"1" timeout{seconds:60}`},
	{"Redis.Execute", `transactions{commands{arguments:["INCR","#"]}}`},
	{"Topics.Publish", `topic:"t" messages:"#"`},
	{"Drops.DeletePrefix", `bucket_type:"plain" bucket:"empty" prefix:"p"`},
	{"Drops.DropBucket", `bucket_type:"plain" bucket:"empty"`},
}

func needsAllOwners(request [2]string) bool {
	return regexp.MustCompile(`symbol:ALL|bucket_type:"(one|set|pair)"`).MatchString(request[1])
}

// sendText sends a request once. The Go client would hide a failure by trying again.
func sendText(ctx context.Context, conn *grpc.ClientConn, name, text string) error {
	found, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName("ringd.v1." + name))
	if err != nil {
		return err
	}
	method := found.(protoreflect.MethodDescriptor)
	request, answer := dynamicpb.NewMessage(method.Input()), dynamicpb.NewMessage(method.Output())
	if err := prototext.Unmarshal([]byte(text), request); err != nil {
		return err
	}
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, fmt.Sprintf("/%s/%s", method.Parent().FullName(), method.Name()))
	if err != nil {
		return err
	}
	for err = stream.SendMsg(request); err == nil; {
		err = stream.RecvMsg(answer)
		if shown := answer.String(); strings.Contains(shown, "error:") { // of one item in a batch
			return errors.New(shown)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func TestNoRequestFailsWhileMembersJoinLeaveAndRestart(t *testing.T) {
	tallies, _ := newCounter("tally", service.Options{})
	cluster := clustertest.Start(t, devcluster.Config{Members: devcluster.Alike(3, tallies), Partitions: 8})
	var conns []*grpc.ClientConn
	for _, addr := range cluster.Addresses() {
		conn := need(grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials())))(t)
		defer conn.Close()
		conns = append(conns, conn)
	}
	for _, text := range typesDuringMoves {
		must(t, sendText(t.Context(), conns[0], "Admin.CreateBucketType", "bucket_type{timeout{seconds:60} "+text+"}"))
	}
	send := func(r [2]string, number int) {
		text := strings.ReplaceAll(r[1], "#", strconv.Itoa(number))
		if err := sendText(t.Context(), conns[number%len(conns)], r[0], text); err != nil {
			t.Errorf("%s %s: %v", r[0], text, err)
		}
	}
	for _, r := range requestsDuringMoves {
		send(r, 0)
	}
	var sent atomic.Int64

	config := alone(t)
	config.Name, config.BootstrapExpect, config.Replicas, config.Join = "m4", 0, 3, cluster.Addresses()
	start(t, config, tallies)
	admin := cluster.Member("m1").Client().Admin()
	underLoad := func(requests [][2]string, operate func()) {
		var isOver atomic.Bool
		var clients sync.WaitGroup
		defer clients.Wait()
		defer isOver.Store(true)
		for _, r := range requests {
			clients.Go(func() {
				for !isOver.Load() && !t.Failed() {
					send(r, int(sent.Add(1)))
					time.Sleep(10 * time.Millisecond) // leaves CPU time for the moves
				}
			})
		}
		operate()
	}
	change := func(action ringdv1.MemberChange_Action) {
		changes := []*ringdv1.MemberChange{{Member: config.Name, Action: action}}
		need(admin.StageChange(t.Context(), &ringdv1.StageChangeRequest{Changes: changes}))(t)
		plan := need(admin.Plan(t.Context(), &ringdv1.PlanRequest{}))(t)
		committed := need(admin.Commit(t.Context(), &ringdv1.CommitRequest{Epoch: plan.Epoch}))(t)
		wait.Limits{Within: 3 * time.Minute}.Until(t, "all slots have moved", func() bool {
			status, err := admin.Status(t.Context(), &ringdv1.StatusRequest{})
			return err == nil && status.Epoch.Number > committed.Epoch.Number && len(status.GetMoves().GetActive()) == 0
		})
	}
	underLoad(requestsDuringMoves, func() {
		change(ringdv1.MemberChange_JOIN)
		change(ringdv1.MemberChange_LEAVE)
	})

	conns = conns[:2]
	underLoad(slices.DeleteFunc(slices.Clone(requestsDuringMoves), needsAllOwners), func() {
		for range 2 {
			before := sent.Load()
			wait.Until(t, "requests are under way", func() bool { return sent.Load() > before+100 || t.Failed() })
			must(t, cluster.Stop("m3"))
			must(t, cluster.Restart(t.Context(), "m3"))
		}
	})
	t.Log("requests:", sent.Load())
}
