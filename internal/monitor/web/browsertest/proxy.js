// A gRPC proxy through which ringctl sees alarms that a test has made up.
import { once } from 'node:events';
import { connect, createServer } from 'node:http2';

const varint = (n) => (n < 128 ? [n] : [(n & 127) | 128, ...varint(n >> 7)]);

/** field encodes a protobuf field that is a text, or a message given as the list of its encoded fields. */
function field(number, content) {
  const bytes = typeof content === 'string' ? [...Buffer.from(content)] : content.flat();
  return [...varint((number << 3) | 2), ...varint(bytes.length), ...bytes];
}

// The numbers are those of HealthResponse, Alarm and Advice in monitor.proto.
const encodeAdvice = ({ condition, commands }) => [field(1, condition), ...commands.map((args) => field(2, args.map((arg) => field(1, arg))))];
const encodeAlarm = ({ name, member, action, next }) => [field(1, name), field(2, member), field(5, action), field(10, encodeAdvice(next))];
const encodeHealth = (alarms) => Buffer.from([field(2, 'made up'), ...alarms.map((alarm) => field(3, encodeAlarm(alarm)))].flat());

function respond(stream, message) {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  stream.resume();
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  stream.end(Buffer.concat([prefix, message]));
}

function forward(stream, call) {
  let trailers = {};
  call.on('error', (error) => stream.destroy(error));
  call.on('trailers', (received) => {
    trailers = received;
  });
  call.on('response', (headers) => {
    if (stream.destroyed) return;
    stream.respond(headers, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers(trailers));
    call.pipe(stream);
  });
  stream.pipe(call);
}

/** serveAlarms answers Monitor.Health with the alarms, and passes other calls to a member, until the test ends. It returns its address. */
export async function serveAlarms(t, memberAddress, alarms) {
  const member = connect(`http://${memberAddress}`);
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => {
    member.destroy();
    server.close();
  });
  server.on('stream', (stream, headers) => {
    stream.on('error', () => {}); // ringctl reports what has failed
    if (headers[':path'] === '/ringd.v1.Monitor/Health') respond(stream, encodeHealth(alarms));
    else forward(stream, member.request(headers));
  });
  await once(server, 'listening');
  return `127.0.0.1:${server.address().port}`;
}
