// The connections to one member. They use node:http, because fetch takes no CA, and rewrites the keys "." and "..".
import * as http from 'node:http';
import * as https from 'node:https';
import type { SecureContext, TLSSocket } from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import { NoAnswer } from './errors.js';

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

export class Member {
  /** The route of the last probe that was answered. A load balancer sends all requests of a route to one member. */
  route = '';
  probedAt = -Infinity;
  /** The route of the probe that is under way, if any. */
  probing?: string;
  /** It is 0 unless the last attempt got no answer. */
  avoidedUntil = 0;
  readonly #url: URL;
  readonly #address: http.RequestOptions;
  readonly #protocol: typeof http | typeof https;
  readonly #pool: http.Agent;
  /** For streams, and for requests that skip the pool. */
  readonly #unlimited: http.Agent;

  constructor(url: URL, secureContext: SecureContext | undefined, poolSize: number) {
    this.#url = url;
    this.#address = urlToHttpOptions(url);
    this.#protocol = url.protocol === 'https:' ? https : http;
    this.#pool = new this.#protocol.Agent({ secureContext, keepAlive: true, maxSockets: poolSize, timeout: IDLE_MAX_MS });
    this.#unlimited = new this.#protocol.Agent({ secureContext, keepAlive: true, timeout: IDLE_MAX_MS });
  }

  avoid(): void {
    this.avoidedUntil = performance.now() + AVOID_FOR_MS;
  }

  /** Makes one attempt, and throws NoAnswer if that fails. The timeout starts anew after a wait for the pool. */
  send({ method, target, headers, body, timeoutMs, isStream, skipsPool, signal }: Attempt, deadline: number): Promise<Response> {
    return new Promise((resolve, reject) => {
      const { hostname, port } = this.#address;
      const agent = isStream || skipsPool ? this.#unlimited : this.#pool;
      const request = this.#protocol.request({ hostname, port, agent, method, path: target, headers, signal });
      let wasSent = false;
      let hasEnded = false;

      const fail = (cause: Error) => {
        if (hasEnded) return;
        hasEnded = true;
        clearTimeout(timer);
        if (!signal?.aborted) this.avoid();
        const field = (request.socket as TLSSocket | null)?.authorizationError ? 'certificate' : '';
        reject(Object.assign(new NoAnswer(this.#url.origin, cause, wasSent), { field }));
        request.destroy();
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
      const startTimer = () => {
        const ms = Math.min(timeoutMs, deadline - performance.now(), TIMER_MAX_MS);
        return setTimeout(() => fail(new Error('no answer in time')), Math.max(ms, 1));
      };
      let timer = startTimer();

      const markSent = () => {
        wasSent = true;
      };
      if (request.reusedSocket) {
        markSent();
      } else {
        request.on('socket', (socket) => {
          if (hasEnded) return;
          clearTimeout(timer);
          timer = startTimer();
          if (socket.connecting) socket.once(this.#protocol === https ? 'secureConnect' : 'connect', markSent);
          else markSent();
        });
      }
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

  close(): void {
    this.#pool.destroy();
    this.#unlimited.destroy();
  }
}
