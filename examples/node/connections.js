// Connections to members, with TLS and a password.
import { checkServerIdentity } from 'node:tls';
import grpc from '@grpc/grpc-js';
import { RingdError } from './protocol.js';

// A member sends up to 32 MiB in one response. The default limit of gRPC is 4 MiB.
const RESPONSE_BYTES_MAX = 32 << 20;

/** Returns an error unless the certificate is that of a member. The same CA also signs those of users. */
function checkIsMember(certificate) {
  const names = certificate.subjectaltname?.split(', ') ?? [];
  if (!names.some((name) => name.startsWith('URI:ringd://member/'))) {
    return new Error('the certificate is not that of a ringd member');
  }
}

export class Connections {
  #seeds;
  #ca;
  #metadata = new grpc.Metadata();
  #open = new Map(); // by address

  constructor({ seeds, ca, user, password }) {
    this.#seeds = seeds;
    this.#ca = ca;
    if (!user && !password) return;
    if (!user || !password) throw new TypeError('give both a user and a password');
    if (!ca) throw new TypeError('a password needs TLS: give the certificate of the CA');
    this.#metadata.set('authorization', `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`);
  }

  /** Makes one attempt. Resolves to the response, or rejects with a RingdError. */
  call(address, method, request, deadline) {
    const { path, requestSerialize, responseDeserialize } = method;
    return new Promise((resolve, reject) => {
      const done = (error, response) => (error ? reject(new RingdError(address, error)) : resolve(response));
      this.#to(address).makeUnaryRequest(path, requestSerialize, responseDeserialize, request, this.#metadata, { deadline }, done);
    });
  }

  /** Closes all connections but those to the given addresses. */
  keepOnly(addresses) {
    for (const [address, connection] of this.#open) {
      if (addresses.includes(address)) continue;
      connection.close();
      this.#open.delete(address);
    }
  }

  #to(address) {
    if (!this.#open.has(address)) {
      this.#open.set(address, new grpc.Client(address, this.#credentials(address), {
        'grpc.max_receive_message_length': RESPONSE_BYTES_MAX,
        'grpc.max_reconnect_backoff_ms': 2000,
        'grpc.service_config_disable_resolution': 1,
        // TLS allows no IP address as the server's name. #credentials checks the real host.
        'grpc.ssl_target_name_override': 'ringd',
      }));
    }
    return this.#open.get(address);
  }

  // A seed's certificate must name its host. Other addresses come from a member, and may be those of pods, which
  // no certificate names.
  #credentials(address) {
    if (!this.#ca) return grpc.credentials.createInsecure();
    const host = address.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
    const isSeed = this.#seeds.includes(address);
    return grpc.credentials.createSsl(Buffer.from(this.#ca), null, null, {
      checkServerIdentity: (_, certificate) =>
        checkIsMember(certificate) ?? (isSeed ? checkServerIdentity(host, certificate) : undefined),
    });
  }
}
