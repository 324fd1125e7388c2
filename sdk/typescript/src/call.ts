// Sends requests to one member after another, within a deadline.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Attempts, type Retry } from './attempts.js';
import type { Cluster } from './cluster.js';
import { type Query, queryString } from './encoding.js';
import { errorOfResponse, evidenceOf, expected, MaybeApplied, NoAnswer, RingdError } from './errors.js';
import { parseJson } from './json.js';
import { type Attempt, AVOID_FOR_MS, type Member, type Response } from './member.js';

const BACKOFF_MIN_MS = 10;
const BACKOFF_MAX_MS = 1000;
/** For so long after a probe, a member needs no other. */
const TRUSTED_FOR_MS = 100;
/** Before one attempt. If one of three members is frozen, all ten reach it once in 59,000 times. */
const PROBES_MAX = 10;
const ROUTE = 'X-Ringd-Route';

export interface Request extends Omit<Attempt, 'target' | 'timeoutMs'> {
  path: string;
  query?: Query;
  /** How much longer than usual a healthy member may take. */
  slowByMs?: number;
}

export interface Timeout {
  /** How long this call may take. */
  timeoutMs?: number;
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
    let hasTimedOut = false;
    for (;;) {
      const member = await this.#choose(tried, hasTimedOut || attempts.isLastChance(), request.signal);
      if (!member || this.#hasEnded()) break;
      let failure: RingdError;
      try {
        const response = await this.#attempt(member, request, attempts, timeoutMs);
        if (attempts.retry !== 'read' && cluster.losesAnswer?.()) {
          throw new NoAnswer(member.url.origin, new Error('the test has lost the answer'), true);
        }
        checkStatus(request, response);
        cluster.noteSuccess();
        return response;
      } catch (error) {
        failure = expected(error);
      }
      if (!attempts.failed(failure)) break;
      // The request may be slow at every member. A timer may fire a little early.
      if (performance.now() - this.sentAt > 0.9 * timeoutMs) {
        hasTimedOut = true;
        timeoutMs *= 2;
      }
      const isLasting = failure.field === 'certificate' || failure.status === 500;
      if (isLasting && tried.length >= cluster.members.length) break;
      if (failure.status === 429 && !cluster.spendRetry()) break;
      if (!(await this.backOff(failure.retryAfterMs))) break;
    }
    throw cluster.isClosed && !attempts.maybeApplied ? new Error('the client is closed') : attempts.error();
  }

  /** Is like send, and provides the series that the rule may ask for. */
  async write(request: Request, retry: Retry, idempotencyKey?: string): Promise<Response> {
    const series = retry === 'series' ? this.cluster.series.take(request.path) : undefined;
    const outcome = await this.send(request, new Attempts(retry, idempotencyKey, series)).catch(expected);
    if (!(outcome instanceof MaybeApplied)) series?.release();
    if (outcome instanceof RingdError) throw outcome;
    return outcome;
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

  #hasEnded(): boolean {
    return performance.now() >= this.#deadline || this.cluster.isClosed;
  }

  /** Returns the member for the next attempt. With needsProof, it has just answered. */
  async #choose(tried: Member[], needsProof: boolean, signal?: AbortSignal): Promise<Member | undefined> {
    const probesEnd = (performance.now() + this.#deadline) / 2; // all members may be too slow for a probe
    let member: Member | undefined;
    for (let probes = 0; probes < PROBES_MAX && !this.#hasEnded(); probes++) {
      signal?.throwIfAborted();
      const now = performance.now();
      member = this.cluster.pick(tried, now);
      tried.push(member);
      const isUnproven = needsProof && now - member.probedAt > TRUSTED_FOR_MS;
      const isLastResort = member.avoidedUntil > now;
      const isReturning = member.avoidedUntil > 0 && !isLastResort;
      if (now >= probesEnd || !(isUnproven || isReturning)) break;
      try {
        if (await this.#probe(member)) break;
        await this.backOff();
      } catch (error) {
        if (isLastResort && evidenceOf(expected(error)).wasRefused) break; // no connection: the attempt will say why
      }
    }
    return member;
  }

  /** Tries a new route. Returns false if a load balancer answers that it reaches no member. */
  async #probe(member: Member): Promise<boolean> {
    const timeoutMs = this.attemptTimeoutMs / 4;
    if (member.probing) return this.#awaitProbe(member, timeoutMs);
    if (member.avoidedUntil) member.avoid(); // so that only this call waits for it
    const route = randomUUID();
    const probe = { method: 'GET', target: '/healthz', headers: { [ROUTE]: route }, timeoutMs, skipsPool: true };
    member.probing = route;
    const { status, body } = await member.send(probe, this.#deadline).finally(() => {
      member.probing = undefined;
    });
    // At a wrong port, the attempt will be refused at once, and say why.
    if (status >= 500) return errorOfResponse(status, body).field === 'port';
    member.route = route;
    member.probedAt = performance.now();
    return true;
  }

  /** Returns the result of another call's probe. With a probe each, a burst of calls would open as many connections. */
  async #awaitProbe(member: Member, timeoutMs: number): Promise<boolean> {
    const began = performance.now();
    const awaited = member.probing;
    for (let waitedMs = 0; member.probing === awaited && waitedMs < timeoutMs; waitedMs = performance.now() - began) {
      await sleep(waitedMs / 2);
    }
    return member.probedAt > began;
  }

  #attempt(member: Member, request: Request, attempts: Attempts, usualTimeoutMs: number): Promise<Response> {
    const { method, path, body, isStream, skipsPool, signal } = request;
    const query = queryString(request.query);
    const target = query ? `${path}?${query}` : path;
    const headers = Object.assign(attempts.nextHeaders(), this.cluster.headers, request.headers);
    const timeoutMs = attempts.isLastChance() ? Infinity : usualTimeoutMs;
    this.sentAt = performance.now();
    if (this.sentAt - member.probedAt < AVOID_FOR_MS) headers[ROUTE] = member.route;
    return member.send({ method, target, headers, body, timeoutMs, isStream, skipsPool, signal }, this.#deadline);
  }
}

function checkStatus({ method, path }: Request, { status, headers, body }: Response): void {
  if (status <= 300) return;
  const readsKey = (method === 'GET' || method === 'HEAD') && path.includes('/keys/');
  if (readsKey && status === 404 && headers.etag) return; // the key has no value
  throw errorOfResponse(status, body, headers['retry-after']);
}
