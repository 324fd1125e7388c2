import { randomUUID } from 'node:crypto';
import { checked } from './arguments.js';
import { Attempts } from './attempts.js';
import { Call } from './call.js';
import { duration, type Key, percentEncode, type Query, toBytes } from './encoding.js';
import { ConditionFailed, Conflict, expected, LockLost, MaybeApplied, RingdError } from './errors.js';
import { TIMER_MAX_MS } from './member.js';
import type { Scope } from './scope.js';

export interface LockOptions {
  /** How long the lock stays taken after its holder has died. The default is 10 seconds. */
  ttlMs?: number;
  /** How long to wait while somebody else holds the lock. The default is Infinity. */
  waitMs?: number;
  /** Describes the holder to others. */
  holder?: string;
}

interface Lease {
  id: string;
  token: bigint;
  validUntil: number;
}

/** A lock that is renewed in the background while it is held. Each holder needs an object of its own. */
export class Lock {
  readonly #scope: Scope<unknown>;
  readonly #path: string;
  readonly #options: Required<LockOptions>;
  #lease?: Lease;
  #renewal?: NodeJS.Timeout;

  constructor(scope: Scope<unknown>, name: Key, options: LockOptions) {
    const { ttlMs = 10_000, waitMs = Infinity, holder = '' } = options;
    this.#scope = scope;
    this.#path = `${scope.path}/locks/${percentEncode(name)}`;
    this.#options = { ttlMs, waitMs, holder };
  }

  /** Whether the lease can still be relied on. Check it before each step of the work. */
  get held(): boolean {
    return this.#lease !== undefined && leftOf(this.#lease) > 0;
  }

  /** The fencing token, which is above that of every earlier holder. */
  get token(): bigint {
    return this.#acquired().token;
  }

  /** Holds the lock during work. Throws ConditionFailed if it waits in vain, and LockLost at the end if it was lost. */
  @checked('work')
  async run<T>(work: (lock: Lock) => T | Promise<T>): Promise<T> {
    if (!(await this.acquire())) throw new ConditionFailed('somebody else holds the lock');
    let result: T;
    try {
      result = await work(this);
    } catch (error) {
      await this.release().catch(expected); // the application's error matters more
      throw error;
    }
    await this.release();
    return result;
  }

  /** Takes the lock. Returns false if somebody else has held it for the whole wait. */
  async acquire(): Promise<boolean> {
    if (this.#lease) throw new Error('the lock is already acquired: each holder needs an object of its own');
    const id = randomUUID();
    const waiting = new Call(this.#scope.cluster, this.#options.waitMs);
    do {
      try {
        const granted = await this.#obtain('POST', { lease_id: id }, this.#scope.timeoutMs, toBytes(this.#options.holder));
        this.#lease = { id, ...granted };
        this.#renewLater(this.#lease);
        return true;
      } catch (error) {
        if (error instanceof MaybeApplied)
          await this.#free({ lease_id: id }, 2 * this.#call(this.#scope.timeoutMs).attemptTimeoutMs);
        if (!(error instanceof ConditionFailed || error instanceof Conflict)) throw error;
      }
    } while (await waiting.backOff());
    return false;
  }

  /** Frees the lock, or leaves it to expire if no member answers. Throws LockLost if it was lost before. */
  async release(): Promise<void> {
    const lease = this.#acquired();
    const wasHeld = this.held;
    this.#lease = undefined;
    clearTimeout(this.#renewal);
    const timeoutMs = Math.min(this.#scope.timeoutMs, this.#options.ttlMs);
    const wasGone = await this.#free({ lease_id: lease.id, token: lease.token }, timeoutMs);
    if (!wasHeld) throw new LockLost('the lease of the lock could not be renewed in time');
    // Once the lease has run out, the lock may have expired during the release.
    if (wasGone && leftOf(lease) > 0) throw new LockLost('the lock had expired or was deleted before its release');
  }

  /** Reports whether it is certain that the lease had lost the lock before. */
  async #free(lease: Query, timeoutMs: number): Promise<boolean> {
    const request = { method: 'DELETE', path: this.#path, query: lease, skipsPool: true };
    const attempts = new Attempts('idempotent');
    const answer = await this.#call(timeoutMs).sendForJson<{ released: boolean }>(request, attempts).catch(expected);
    return !(answer instanceof RingdError) && !answer.released && !attempts.maybeApplied;
  }

  #acquired(): Lease {
    if (!this.#lease) throw new Error('the lock is not acquired');
    return this.#lease;
  }

  #call(timeoutMs: number): Call {
    const call = new Call(this.#scope.cluster, timeoutMs);
    call.attemptTimeoutMs = Math.min(call.attemptTimeoutMs, this.#options.ttlMs / 5); // leaves time to fail over within a lease
    return call;
  }

  /** Asks for a new or a longer lease. */
  async #obtain(method: string, query: Query, timeoutMs: number, body?: Buffer): Promise<Omit<Lease, 'id'>> {
    const call = this.#call(timeoutMs);
    const skipsPool = method === 'PUT'; // a renewal can't wait
    const request = { method, path: this.#path, query: { ...query, ttl: duration(this.#options.ttlMs) }, body, skipsPool };
    const granted = await call.sendForJson<{ token: string; valid_for_ms: number }>(request, new Attempts('idempotent'));
    return { token: BigInt(granted.token), validUntil: call.sentAt + granted.valid_for_ms };
  }

  #renewLater(lease: Lease): void {
    if (this.#lease !== lease || !this.held) return;
    this.#renewal = setTimeout(() => this.#renew(lease), Math.min(leftOf(lease) / 3, TIMER_MAX_MS)).unref();
  }

  async #renew(lease: Lease): Promise<void> {
    try {
      const { validUntil } = await this.#obtain('PUT', { lease_id: lease.id, token: lease.token }, leftOf(lease));
      if (leftOf(lease) > 0) lease.validUntil = validUntil; // a lock that was reported as lost stays lost
    } catch (error) {
      // The lease has ended, or the client is closed.
      if (error instanceof ConditionFailed || !(error instanceof RingdError)) lease.validUntil = 0;
    }
    this.#renewLater(lease);
  }
}

function leftOf(lease: Lease): number {
  return lease.validUntil - performance.now();
}
