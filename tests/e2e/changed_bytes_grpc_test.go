package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// parsed returns the message that text describes.
func parsed[M proto.Message](text string) (m M) {
	m = m.ProtoReflect().New().Interface().(M)
	return surely(m, prototext.Unmarshal([]byte(text), m))
}

// callSample returns a call that sends the messages, of which only the last is edited.
func callSample(conn *grpc.ClientConn, method string, messages ...proto.Message) sample {
	last := len(messages) - 1
	return func(edit func([]byte) []byte) error {
		ctx, cancel := context.WithTimeout(context.Background(), proctest.Within)
		defer cancel()
		stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
		if err != nil {
			return fmt.Errorf("%w: %w", errNotSent, err)
		}
		edited := new(emptypb.Empty) // Unknown fields are sent as they are.
		edited.ProtoReflect().SetUnknown(edit(surely(proto.Marshal(messages[last]))))
		for _, m := range append(messages[:last:last], edited) {
			_ = stream.SendMsg(m) // RecvMsg returns the error.
		}
		for err = stream.CloseSend(); err == nil; {
			err = stream.RecvMsg(new(emptypb.Empty))
		}
		if err == io.EOF {
			return nil
		}
		return err
	}
}

func (r *receiver) clientSamples() []sample {
	const (
		key    = `key{bucket:"b" key:"k"}`
		put    = key + `value:"v" content_type:"text/plain" metadata{key:"a" value:"b"} ttl{seconds:60} return:RETURN_BODY`
		fetch  = `key{bucket_type:"maps" bucket:"b" key:"k"}`
		update = fetch + `changes{fields{kind:DATA_KIND_COUNTER name:"c"} increment:1} changes{fields{kind:DATA_KIND_SET name:"s"} add:"e"}`
	)
	conn := proctest.Conn(r.t, r.Process)
	first := surely(ringdv1.NewKVClient(conn).Put(within(r.t), parsed[*ringdv1.PutRequest](put)))
	remove := parsed[*ringdv1.DeleteRequest](key)
	remove.Context = first.Context
	return []sample{
		callSample(conn, ringdv1.KV_Put_FullMethodName, parsed[*ringdv1.PutRequest](put)),
		callSample(conn, ringdv1.KV_Get_FullMethodName, parsed[*ringdv1.GetRequest](key+`sloppy:false timeout{seconds:5}`)),
		callSample(conn, ringdv1.KV_GetInParts_FullMethodName, parsed[*ringdv1.GetRequest](key)),
		callSample(conn, ringdv1.KV_Delete_FullMethodName, remove),
		callSample(conn, ringdv1.KV_BatchPut_FullMethodName, parsed[*ringdv1.BatchPutRequest](`requests{`+put+`}`)),
		callSample(conn, ringdv1.KV_BatchGet_FullMethodName, parsed[*ringdv1.BatchGetRequest](`requests{`+key+`}`)),
		callSample(conn, ringdv1.KV_ListKeys_FullMethodName, parsed[*ringdv1.ListKeysRequest](`bucket_type:"maps" bucket:"b"`)),
		callSample(conn, ringdv1.KV_Pipeline_FullMethodName, parsed[*ringdv1.PipelineRequests](`requests{id:1 put{`+put+`}} requests{id:2 delete{`+key+`}}`)),
		callSample(conn, ringdv1.DataTypes_Update_FullMethodName, parsed[*ringdv1.UpdateRequest](update)),
		callSample(conn, ringdv1.DataTypes_Fetch_FullMethodName, parsed[*ringdv1.FetchRequest](fetch+`limit:10`)),
		callSample(conn, ringdv1.Admin_Inspect_FullMethodName, parsed[*ringdv1.InspectRequest](key)),
	}
}

func (r *receiver) peerSamples() []sample {
	asMember := proctest.At(r.Name, r.At)
	asMember.ClientTLSDir = r.absentTLSDir
	conn := proctest.Conn(r.t, asMember)
	hello := &peerpb.Hello{ClusterId: r.state.ClusterID, Member: r.absent.ID[:], StartCount: r.absent.Starts + 1, WireMin: wire.VersionMin, WireMax: wire.VersionMax}
	question := fmt.Appendf(nil, `{"cluster":%q,"from":%q}`, r.state.ClusterID, r.absent.ID)
	samples := []sample{callSample(conn, peerpb.Peer_Control_FullMethodName, &peerpb.ControlRequest{Hello: hello, Kind: "state", Body: question})}
	k := replica.Key{Type: replica.DefaultBucketType, Bucket: "b", Key: "k"}
	key := "\x07default\x01bk"
	object := causal.AppendObject(nil, causal.Object{
		Context:  causal.Vector{{Actor: 1, Counter: 1}},
		Siblings: []causal.Sibling{{Dot: causal.Dot{Actor: 1, Counter: 1}, Value: []byte("v"), ValueSize: 1}},
	})
	for _, text := range []string{
		fmt.Sprintf(`read{key:%q full:true}`, key), fmt.Sprintf(`store{key:%q object:%q}`, key, object),
		fmt.Sprintf(`forward{key:%q value:"v" meta{key:"a" value:"b"}}`, key), fmt.Sprintf(`fetch{keys:%q}`, key),
		`list{bucket_type:"default" bucket:"b" limit:10}`, `scan_heads{class:1 limit:10}`, `hashes{class:1 ranges:[0,1]}`,
	} {
		e, epoch := parsed[*peerpb.Envelope](text+` id:1 remaining_us:1000000`), r.state.Ring.Epoch()
		e.Partition, e.Generation, e.Epoch = uint32(r.state.Partition(k)), epoch.Generation, epoch.Number
		greeting, whole := &peerpb.Frame{Hello: hello}, surely(proto.Marshal(e))
		samples = append(samples,
			callSample(conn, peerpb.Peer_Exchange_FullMethodName, greeting, &peerpb.Frame{Envelopes: []*peerpb.Envelope{e}}),
			callSample(conn, peerpb.Peer_Exchange_FullMethodName, greeting,
				&peerpb.Frame{Piece: &peerpb.Piece{Data: whole[:1], Rest: uint64(len(whole) - 1)}}, &peerpb.Frame{Piece: &peerpb.Piece{Data: whole[1:]}}),
			r.directSample(greeting, &peerpb.Frame{Envelopes: []*peerpb.Envelope{e}}))
	}
	return samples
}

// directSample returns all bytes of a direct connection of the absent member. The receiver accepts it with a hello.
func (r *receiver) directSample(frames ...*peerpb.Frame) sample {
	var config *tls.Config
	if r.tls != nil {
		config = surely(certs.Open(certs.Files{Dir: r.absentTLSDir}, nil)).Current().ClientConfig(r.Host)
		config.NextProtos = []string{peer.DirectProtocol}
	}
	all := []byte{peer.DirectFirstByte}
	for _, f := range frames {
		b := surely(proto.Marshal(f))
		all = append(binary.BigEndian.AppendUint32(all, uint32(len(b))), b...)
	}
	return bytesSample(r.At.GRPC, config, all, r.state.ClusterID)
}

// connectionSamples returns all bytes of a connection with one call. With TLS, it also returns the beginning of a
// handshake.
func (r *receiver) connectionSamples() []sample {
	fields := []string{":method", "POST", ":scheme", "http", ":path", ringdv1.KV_Get_FullMethodName, ":authority", "ringd", "content-type", "application/grpc", "grpc-timeout", "5S"}
	var samples []sample
	config := r.tls.Clone()
	if config != nil {
		config.NextProtos = []string{"h2"}
		fields = append(fields, "authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("admin:"+receiverPassword)))
		samples = append(samples, bytesSample(r.At.GRPC, nil, clientHello(config), tlsHandshake))
	}
	var headers bytes.Buffer
	encoder := hpack.NewEncoder(&headers)
	for f := range slices.Chunk(fields, 2) {
		surely(0, encoder.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]}))
	}
	request, all := surely(proto.Marshal(parsed[*ringdv1.GetRequest](`key{bucket:"b" key:"k"}`))), bytes.NewBufferString(http2.ClientPreface)
	frames := http2.NewFramer(all, nil)
	surely(0, frames.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 16}))
	surely(0, frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: headers.Bytes(), EndHeaders: true}))
	surely(0, frames.WriteData(1, true, append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(request))), request...)))
	const settingsFrame = "\x04\x00\x00\x00\x00\x00"
	return append(samples, bytesSample(r.At.GRPC, config, all.Bytes(), settingsFrame))
}

func (r *receiver) httpSamples() (samples []sample) {
	for _, request := range []string{
		"GET /metrics HTTP/1.1\r\nHost: ringd\r\nAccept: text/plain;q=0.5\r\n\r\n",
		"GET /readyz?a=b HTTP/1.1\r\nHost: ringd\r\nContent-Length: 2\r\n\r\nab",
		"GET /healthz HTTP/1.1\r\nHost: ringd\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n",
	} {
		samples = append(samples, bytesSample(r.At.HTTP, r.tls, []byte(request), "200 OK"))
	}
	if r.tls != nil {
		samples = append(samples, bytesSample(r.At.HTTP, nil, clientHello(r.tls), tlsHandshake))
	}
	return samples
}

// tlsHandshake begins a record of a TLS handshake.
const tlsHandshake = "\x16\x03\x03"

// clientHello returns the first message of a TLS client.
func clientHello(config *tls.Config) []byte {
	ours, theirs := net.Pipe()
	defer theirs.Close()
	go func() { _ = tls.Client(ours, config).Handshake() }()
	hello := make([]byte, 16<<10)
	return hello[:surely(theirs.Read(hello))]
}

// bytesSample returns a message that has a connection of its own. It is accepted if the answer contains want.
func bytesSample(addr string, config *tls.Config, message []byte, want string) sample {
	return func(edit func([]byte) []byte) error {
		answer, err := converse(addr, config, edit(message))
		if err == nil && !bytes.Contains(answer, []byte(want)) {
			err = fmt.Errorf("the answer is %q", answer)
		}
		return err
	}
}

// converse sends a message on a new connection, with TLS unless config is nil, and returns all that comes back. It
// dials from one of several addresses, because one would run out of ports.
func converse(addr string, config *tls.Config, message []byte) ([]byte, error) {
	conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(2+rand.N(16)))}}).Dial("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNotSent, err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(proctest.Within))
	if config != nil {
		conn = tls.Client(conn, config)
	}
	if _, err := conn.Write(message); err != nil {
		return nil, fmt.Errorf("%w: %w", errNotSent, err)
	}
	_ = conn.(interface{ CloseWrite() error }).CloseWrite()
	return io.ReadAll(conn)
}
