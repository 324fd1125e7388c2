// Sends requests to one member after another, within a deadline.
import { setTimeout as sleep } from 'node:timers/promises';
import { Attempts } from './attempts.js';
import type { Cluster } from './cluster.js';
import { type Query, queryString } from './encoding.js';
import { errorOfResponse, expected, type RingdError } from './errors.js';
import { parseJson } from './json.js';
import type { Attempt, Member, Response } from './member.js';

const BACKOFF_MIN_MS = 10;
const BACKOFF_MAX_MS = 1000;
/** For so long after its last answer, a member needs no probe. */
const TRUSTED_FOR_MS = 100;

export interface Request extends Omit<Attempt, 'target' | 'timeoutMs'> {
  path: string;
  query?: Query;
  /** How much longer than usual a healthy member may take. */
  slowByMs?: number;
}

/** One call by the application. All its requests and their attempts share a deadline. */
export class Call {
  attemptTimeoutMs: number;
  /** When the last attempt began. */
  sentAt = 0;
  #deadline = 0;
  #backoffMs = 0;

  constructor(
    readonly cluster: Cluster,
    readonly timeoutMs = cluster.timeoutMs,
  ) {
    this.attemptTimeoutMs = Math.min(cluster.attemptTimeoutMs, timeoutMs / 2);
    this.restart();
  }

  /** Starts the timeout again. Long calls do so when they have made progress. */
  restart(): void {
    this.#deadline = performance.now() + this.timeoutMs;
    this.#backoffMs = BACKOFF_MIN_MS;
  }

  /** Returns the first answer that is no error. */
  async send(request: Request, attempts: Attempts): Promise<Response> {
    const { cluster } = this;
    const tried: Member[] = [];
    let timeoutMs = this.attemptTimeoutMs + (request.slowByMs ?? 0);
    for (let now = performance.now(); now < this.#deadline && !cluster.isClosed; now = performance.now()) {
      request.signal?.throwIfAborted();
      const member = cluster.pick(tried, now);
      tried.push(member);
      if (this.#needsProbe(member, attempts, now) && !(await this.#probe(member))) continue;
      let failure: RingdError;
      try {
        const response = await this.#attempt(member, request, attempts, timeoutMs);
        checkStatus(request, response);
        cluster.earnRetry();
        return response;
      } catch (error) {
        failure = expected(error);
      }
      if (!attempts.failed(failure)) break;
      // The request may be slow at every member. A timer may fire a little early.
      if (performance.now() - this.sentAt > 0.9 * timeoutMs) timeoutMs *= 2;
      const isLasting = failure.field === 'certificate' || failure.status === 500;
      if (isLasting && tried.length >= cluster.members.length) break;
      if (failure.status === 429 && !cluster.spendRetry()) break;
      if (!(await this.backOff(failure.retryAfterMs))) break;
    }
    throw cluster.isClosed && !attempts.maybeApplied ? new Error('the client is closed') : attempts.error();
  }

  read(request: Request): Promise<Response> {
    return this.send(request, new Attempts('read'));
  }

  async sendForJson<T>(request: Request, attempts: Attempts): Promise<T> {
    const response = await this.send(request, attempts);
    return parseJson(response.body);
  }

  readJson<T>(request: Request): Promise<T> {
    return this.sendForJson(request, new Attempts('read'));
  }

  /** Waits before a retry. Returns false at once if no time would be left for that. */
  async backOff(atLeastMs = 0): Promise<boolean> {
    const pauseMs = atLeastMs + (this.#backoffMs * (1 + Math.random())) / 2;
    this.#backoffMs = Math.min(2 * this.#backoffMs, BACKOFF_MAX_MS);
    if (performance.now() + pauseMs >= this.#deadline) return false;
    await sleep(pauseMs);
    return true;
  }

  #needsProbe(member: Member, attempts: Attempts, now: number): boolean {
    if (this.cluster.members.length === 1 || member.avoidedUntil > now) return false; // there is no better member
    return member.avoidedUntil > 0 || (attempts.isLastChance() && now - member.answeredAt > TRUSTED_FOR_MS);
  }

  async #probe(member: Member): Promise<boolean> {
    if (member.avoidedUntil) member.avoid(); // so that only this call waits for it
    try {
      await member.send({ method: 'GET', target: '/healthz', timeoutMs: this.attemptTimeoutMs / 4 }, this.#deadline);
      return true;
    } catch {
      return false;
    }
  }

  #attempt(member: Member, request: Request, attempts: Attempts, usualTimeoutMs: number): Promise<Response> {
    const { method, path, body, isStream, signal } = request;
    const query = queryString(request.query);
    const target = query ? `${path}?${query}` : path;
    const headers = Object.assign(attempts.nextHeaders(), this.cluster.headers, request.headers);
    const timeoutMs = attempts.isLastChance() ? Infinity : usualTimeoutMs;
    this.sentAt = performance.now();
    return member.send({ method, target, headers, body, timeoutMs, isStream, signal }, this.#deadline);
  }
}

function checkStatus({ method, path }: Request, { status, headers, body }: Response): void {
  if (status <= 300) return;
  const readsKey = (method === 'GET' || method === 'HEAD') && path.includes('/keys/');
  if (readsKey && status === 404 && headers.etag) return; // the key has no value
  throw errorOfResponse(status, body, headers['retry-after']);
}
