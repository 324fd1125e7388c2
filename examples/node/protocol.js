// The services and errors of ringd, read from its .proto files. No code has to be generated.
import { fileURLToPath } from 'node:url';
import grpc from '@grpc/grpc-js';
import protoLoader from '@grpc/proto-loader';
import protobuf from 'protobufjs';

const definitions = protoLoader.loadSync(['ringd/v1/kv.proto', 'ringd/v1/admin.proto'], {
  includeDirs: [fileURLToPath(new URL('../../api', import.meta.url))],
  longs: String, // the seed of the ring does not fit into a Number
  enums: String,
  defaults: true,
});

export const KV = definitions['ringd.v1.KV'];
export const Admin = definitions['ringd.v1.Admin'];

// gRPC sends the details of an error in a trailer, as a google.rpc.Status.
const Status = protobuf.parse(`
  syntax = "proto3";
  message Status { repeated Any details = 3; }
  message Any { string type_url = 1; bytes value = 2; }
`).root.lookupType('Status');

function detailOf(error) {
  const [trailer] = error.metadata?.get('grpc-status-details-bin') ?? [];
  const any = trailer && Status.decode(trailer).details.find((d) => d.typeUrl.endsWith('/ringd.v1.ErrorDetail'));
  return any && definitions['ringd.v1.ErrorDetail'].deserialize(any.value);
}

const { ABORTED, CANCELLED, DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED, UNAVAILABLE } = grpc.status;
const { PERMISSION_DENIED, UNAUTHENTICATED } = grpc.status;
const TEMPORARY = [ABORTED, CANCELLED, DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED, UNAVAILABLE];

/** A request that failed. */
export class RingdError extends Error {
  constructor(address, cause) {
    super(`${address}: ${cause.details}`, { cause });
    const detail = detailOf(cause);
    this.name = 'RingdError';
    /** The gRPC status code. */
    this.code = cause.code;
    /** Whether the member answered at all. */
    this.answered = Boolean(detail) || [PERMISSION_DENIED, UNAUTHENTICATED].includes(this.code);
    /** For a write: whether it may have been applied despite the error. */
    this.maybeApplied = detail?.maybeApplied ?? !this.answered;
    /** Whether another attempt may succeed. */
    this.temporary = TEMPORARY.includes(this.code) && !detail?.lasting && !detail?.tooLarge;
    /** How long an overloaded member asks the client to wait. */
    this.retryAfterMs = detail?.retryAfter ? detail.retryAfter.seconds * 1e3 + detail.retryAfter.nanos / 1e6 : 0;
  }
}
