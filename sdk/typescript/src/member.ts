// The connections to one member. They use node:http, because fetch takes no CA, and rewrites the keys "." and "..".
import { once } from 'node:events';
import * as http from 'node:http';
import * as net from 'node:net';
import * as tls from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import { NoAnswer } from './errors.js';
import type { TlsFiles } from './tls.js';

/** For how long a member that did not answer gets no requests. */
export const AVOID_FOR_MS = 5000;
/** Members close a connection after two idle minutes, and many load balancers after one. */
const IDLE_MAX_MS = 30_000;
export const TIMER_MAX_MS = 2 ** 31 - 1;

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
  /** The route of the last probe that was answered. A load balancer sends all requests of a route to one member. */
  route = '';
  probedAt = -Infinity;
  /** The route of the probe that is under way, if any. */
  probing?: string;
  /** It is 0 unless the last attempt got no answer. */
  avoidedUntil = 0;
  readonly #url: URL;
  readonly #tlsFiles: TlsFiles;
  readonly #agent = new Agent({ keepAlive: true, timeout: IDLE_MAX_MS });
  /** The agent can't limit the connections, because it does not count those that are being opened. */
  #freeSlots: number;
  /** Each function gives a slot to a request that waits, or returns false if that has given up. */
  readonly #waiting: (() => boolean)[] = [];

  constructor(url: URL, tlsFiles: TlsFiles, poolSize: number) {
    this.#url = url;
    this.#tlsFiles = tlsFiles;
    this.#freeSlots = poolSize;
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
        reject(new NoAnswer(this.#url.origin, new Error('all connections are in use (poolSize)'), false));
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
        await once(opened, opened instanceof tls.TLSSocket ? 'secureConnect' : 'connect', { signal });
        return opened;
      };
      const headers = { Host: this.#url.host, ...attempt.headers };
      const options: RequestOptions = { agent: this.#agent, connect, method, path: target, headers, signal };
      const request = http.request(options);

      const fail = (cause: Error) => {
        if (hasEnded) return;
        hasEnded = true;
        clearTimeout(timer);
        if (!signal?.aborted) this.avoid();
        const field = opened instanceof tls.TLSSocket && opened.authorizationError ? 'certificate' : '';
        reject(Object.assign(new NoAnswer(this.#url.origin, cause, wasSent), { field }));
        request.destroy();
        opened?.destroy();
      };
      const succeed = (stream: http.IncomingMessage, chunks: Buffer[]) => {
        hasEnded = true;
        clearTimeout(timer);
        this.avoidedUntil = 0;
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
    const host = urlToHttpOptions(this.#url).hostname ?? '';
    const hasTls = this.#url.protocol === 'https:';
    const address = { host, port: Number(this.#url.port) || (hasTls ? 443 : 80) };
    if (!hasTls) return net.connect(address).setNoDelay();
    const servername = net.isIP(host) ? undefined : host;
    return tls
      .connect({ ...address, servername, secureContext: this.#tlsFiles.context(), ALPNProtocols: ['http/1.1'] })
      .setNoDelay();
  }
}

function startTimer({ timeoutMs }: Attempt, deadline: number, expire: () => void): NodeJS.Timeout {
  const ms = Math.min(timeoutMs, deadline - performance.now(), TIMER_MAX_MS);
  return setTimeout(expire, Math.max(ms, 1));
}
