// The connections to one member. They use node:http, because fetch takes no CA, and rewrites the keys "." and "..".
import { once } from 'node:events';
import * as http from 'node:http';
import * as net from 'node:net';
import * as tls from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import { NoAnswer } from './errors.js';
import { checkMemberName, type TlsFiles } from './tls.js';

/** For how long a member that did not answer gets no requests. */
export const AVOID_FOR_MS = 5000;
/** Members close a connection after two idle minutes, and many load balancers after one. */
const IDLE_MAX_MS = 30_000;
export const TIMER_MAX_MS = 2 ** 31 - 1;
const METHODS_WITH_BODY = ['POST', 'PUT', 'PATCH'];

export interface Attempt {
  method: string;
  target: string;
  headers?: Record<string, string>;
  body?: Uint8Array;
  timeoutMs: number;
  /** Whether the body of a 200 is a stream. */
  isStream?: boolean;
  /** Whether it neither waits for one of the poolSize connections, nor makes other requests wait. */
  skipsPool?: boolean;
  /** If so, its answer does not end the avoidance of the member: a call may have failed there since it was sent. */
  isBackground?: boolean;
  signal?: AbortSignal;
}

export interface Response {
  status: number;
  headers: Record<string, string | undefined>;
  body: Buffer;
  stream: http.IncomingMessage;
}

interface RequestOptions extends http.RequestOptions {
  /** Opens a connection, if none is idle. Nothing of the request is sent before. */
  connect(): Promise<net.Socket>;
}

class Agent extends http.Agent {
  override createConnection({ connect }: RequestOptions, done?: (error: Error | null, socket: net.Socket) => void): undefined {
    connect().then((socket) => done?.(null, socket), done as (error: Error) => void);
  }
}

export class Member {
  /** It is set only for an address that the client has learned. The certificate then has to have it, and not the host. */
  name?: string;
  /** If it is set, each new connection has to show that it leads to this cluster. */
  clusterId = '';
  /** Whether the cluster has listed the address for a member of release 0.9 or later. */
  mustNameCluster = false;
  /** Whether the last connection has led to something other than the cluster. */
  isForeign = false;
  /** For a given address whose member has left: the address that this member has advertised. */
  vacated?: string;
  /** The route of the last probe that was answered. A load balancer sends all requests of a route to one member. */
  route = '';
  probedAt = -Infinity;
  /** The route of the probe that is under way, if any. */
  probing?: string;
  /** It is 0 unless the last attempt got no answer. */
  avoidedUntil = 0;
  readonly url: URL;
  readonly hasTls: boolean;
  /** The IP address and port of the last connection. */
  #peer = '';
  readonly #tlsFiles: TlsFiles;
  /** Without a servername, it would work one out for each request. */
  readonly #agent = new Agent({ keepAlive: true, timeout: IDLE_MAX_MS, servername: '' } as http.AgentOptions);
  /** The agent can't limit the connections, because it does not count those that are being opened. */
  #freeSlots: number;
  /** Each function gives a slot to a request that waits, or returns false if that has given up. */
  readonly #waiting: (() => boolean)[] = [];

  constructor(url: URL, tlsFiles: TlsFiles, poolSize: number) {
    this.url = url;
    this.hasTls = url.protocol === 'https:';
    this.#tlsFiles = tlsFiles;
    this.#freeSlots = poolSize;
  }

  /** Returns the advertised address that this one is or leads to, if there is one. */
  addressAmong(advertised: ReadonlyMap<string, unknown>): string | undefined {
    return [this.url.host, this.#peer].find((address) => advertised.has(address));
  }

  avoid(): void {
    this.avoidedUntil = performance.now() + AVOID_FOR_MS;
  }

  /** Makes one attempt, and throws NoAnswer if that fails. The timeout starts anew after a wait for the pool. */
  async send(attempt: Attempt, deadline: number): Promise<Response> {
    if (attempt.isStream || attempt.skipsPool) return this.#exchange(attempt, deadline);
    if (this.#freeSlots > 0) this.#freeSlots--;
    else await this.#awaitSlot(attempt, deadline);
    try {
      return await this.#exchange(attempt, deadline);
    } finally {
      this.#releaseSlot();
    }
  }

  close(): void {
    this.#agent.destroy();
  }

  #awaitSlot(attempt: Attempt, deadline: number): Promise<void> {
    return new Promise((resolve, reject) => {
      let isWaiting = true;
      const timer = startTimer(attempt, deadline, () => {
        isWaiting = false;
        this.avoid();
        reject(new NoAnswer(this.url.origin, new Error('all connections are in use (poolSize)'), false));
      });
      this.#waiting.push(() => {
        clearTimeout(timer);
        resolve();
        return isWaiting;
      });
    });
  }

  #releaseSlot(): void {
    while (this.#waiting.length > 0) {
      if (this.#waiting.shift()?.()) return;
    }
    this.#freeSlots++;
  }

  #exchange(attempt: Attempt, deadline: number): Promise<Response> {
    const { method, target, body, isStream, signal } = attempt;
    return new Promise((resolve, reject) => {
      let opened: net.Socket | undefined;
      let wasSent = false;
      let hasEnded = false;
      const connect = async () => {
        opened = this.#dial();
        await once(opened, this.hasTls ? 'secureConnect' : 'connect', { signal });
        await this.#identify(opened, signal);
        return opened;
      };
      const headers = headerList(this.url.host, attempt);
      const options: RequestOptions = { agent: this.#agent, connect, method, path: target, headers, signal };
      const request = http.request(options);

      const fail = (cause: Error) => {
        if (hasEnded) return;
        hasEnded = true;
        clearTimeout(timer);
        if (!signal?.aborted) this.avoid();
        let field = this.isForeign ? 'cluster' : '';
        if (opened instanceof tls.TLSSocket && opened.authorizationError) field = 'certificate';
        reject(Object.assign(new NoAnswer(this.url.origin, cause, wasSent), { field }));
        request.destroy();
        opened?.destroy();
      };
      const succeed = (stream: http.IncomingMessage, chunks: Buffer[]) => {
        hasEnded = true;
        clearTimeout(timer);
        if (!attempt.isBackground) this.avoidedUntil = 0;
        resolve({
          status: stream.statusCode ?? 0,
          headers: stream.headers as Response['headers'],
          body: Buffer.concat(chunks),
          stream,
        });
      };
      const timer = startTimer(attempt, deadline, () => fail(new Error('no answer in time')));

      request.on('socket', () => {
        wasSent = true;
      });
      request.on('error', fail);
      request.on('response', (stream) => {
        const chunks: Buffer[] = [];
        stream.on('error', fail);
        if (isStream && stream.statusCode === 200) return succeed(stream, chunks);
        stream.on('data', (chunk) => chunks.push(chunk));
        stream.on('end', () => succeed(stream, chunks));
      });
      request.end(body);
    });
  }

  #dial(): net.Socket {
    this.isForeign = false;
    const { name } = this;
    const host = urlToHttpOptions(this.url).hostname ?? '';
    const port = Number(this.url.port) || (this.hasTls ? 443 : 80);
    if (!this.hasTls) return net.connect({ host, port }).setNoDelay();
    const socket = tls.connect({
      host,
      port,
      servername: net.isIP(host) ? undefined : host,
      secureContext: this.#tlsFiles.context(),
      ALPNProtocols: ['http/1.1'],
      checkServerIdentity: name ? (_, certificate) => checkMemberName(certificate, name) : tls.checkServerIdentity,
    });
    return socket.setNoDelay();
  }

  /** Makes sure that a new connection leads to the right cluster, before a login or a request is sent. */
  async #identify(socket: net.Socket, signal?: AbortSignal): Promise<void> {
    const { remoteAddress = '', remotePort } = socket;
    this.#peer = net.isIPv6(remoteAddress) ? `[${remoteAddress}]:${remotePort}` : `${remoteAddress}:${remotePort}`;
    if (!this.clusterId) return;
    const headers = { Host: this.url.host, Connection: 'keep-alive' };
    const greeting = http.request({ createConnection: () => socket, method: 'HEAD', path: '/healthz', headers, signal }).end();
    const [answer] = (await once(greeting, 'response')) as [http.IncomingMessage];
    await once(answer.resume(), 'end');
    this.isForeign = !this.#mayBe(answer.headers['ringd-cluster']);
    if (this.isForeign) {
      throw new Error(`what answers is no member of the cluster ${this.clusterId}: another cluster needs a new client`);
    }
    if (!socket.writable) throw new Error('the connection has ended after its first answer');
  }

  /** Reports whether a connection on which that cluster was named is fit for requests. Members of 0.8 name none. */
  #mayBe(clusterId: unknown): boolean {
    if (clusterId !== undefined) return clusterId === this.clusterId;
    return !this.name && !this.mustNameCluster && this.vacated !== this.url.host && this.vacated !== this.#peer;
  }
}

/** Returns names and values in turn. Node takes less time for them in this form, but then adds no Content-Length. */
function headerList(host: string, { method, headers, body }: Attempt): string[] {
  const list = ['Host', host];
  for (const name in headers) list.push(name, headers[name]);
  if (body || METHODS_WITH_BODY.includes(method)) list.push('Content-Length', String(Buffer.byteLength(body ?? '')));
  return list;
}

function startTimer({ timeoutMs }: Attempt, deadline: number, expire: () => void): NodeJS.Timeout {
  const ms = Math.min(timeoutMs, deadline - performance.now(), TIMER_MAX_MS);
  return setTimeout(expire, Math.max(ms, 1));
}
