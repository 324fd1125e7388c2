// Decides whether a request may be sent again, and which error its caller gets. sdk/DESIGN.md has the reasons.
import { randomUUID, randomUUIDv7 } from 'node:crypto';
import { percentEncode, toBytes } from './encoding.js';
import { ConditionFailed, Conflict, evidenceOf, MaybeApplied, type RingdError, ServiceError, Unavailable } from './errors.js';
import { type InsertSeries, PREFIX, type Series } from './series.js';

const FIRST_ATTEMPT = 'Ringd-First-Attempt';
const UNFIT_FOR_HEADER = /[^ -~\x80-\xff]|^ | $/g;
/** How long a refused series gives way to receipts. Each refusal costs about as much as a write. */
const REST_FOR_MS = 600_000;

const restingUntil = new WeakMap<Series | InsertSeries, number>();

/** What may follow an attempt whose outcome is unknown. */
export type Retry =
  | 'read' // any number of attempts, because none has an effect
  | 'idempotent' // any number, because a second effect does no harm
  | 'keyed' // any number, under one idempotency key
  | 'series' // the same, but the key is from a series, which needs no receipt
  | 'resend' // one more, under the same request id
  | 'never';

export interface Idempotency {
  /** Makes several calls one write, even across restarts of the program. */
  idempotencyKey?: string;
}

/** What is known about the attempts of one request. */
export class Attempts {
  maybeApplied = false;
  /** A member has refused the first attempt for its age. */
  wasLate = false;
  private readonly hasCallersKey: boolean;
  private id = '';
  private failure?: RingdError;

  constructor(
    public retry: Retry,
    idempotencyKey?: string,
    private readonly series?: Series | InsertSeries,
  ) {
    this.hasCallersKey = idempotencyKey !== undefined;
    if (idempotencyKey !== undefined) {
      this.id = idempotencyKey;
      this.maybeApplied = idempotencyKey.startsWith(PREFIX); // the caller has it from a MaybeApplied
      this.retry = this.maybeApplied ? 'series' : 'keyed';
    } else if (series && (restingUntil.get(series) ?? 0) <= performance.now()) {
      this.id = series.nextKey();
    } else if (this.#isKeyed()) {
      this.#useReceipt();
    }
  }

  copy(): Attempts {
    return Object.assign(new Attempts(this.retry), this);
  }

  nextHeaders(): Record<string, string> {
    if (this.retry === 'series') return { 'Idempotency-Key': this.id, [FIRST_ATTEMPT]: String(!this.maybeApplied) };
    if (this.retry === 'keyed') {
      const bytes = toBytes(this.id).toString('latin1'); // Node sends one byte for each character
      return { 'Idempotency-Key': bytes.replace(UNFIT_FOR_HEADER, percentEncode) };
    }
    if (this.retry !== 'resend') return {};
    if (this.maybeApplied) return { 'Ringd-Request-Id': this.id, 'Ringd-Resent': 'true' };
    this.id = randomUUIDv7();
    return { 'Ringd-Request-Id': this.id };
  }

  /** Reports whether the request ends if the outcome of the next attempt is unknown. */
  isLastChance(): boolean {
    return this.retry === 'never' || (this.retry === 'resend' && this.maybeApplied);
  }

  /** Records the failure of an attempt, and reports whether another may follow. */
  failed(error: RingdError): boolean {
    if (!this.failure || weight(error) >= weight(this.failure)) this.failure = error;
    if (this.#isInconclusive(error)) {
      const wasLastChance = this.isLastChance();
      this.maybeApplied = this.retry !== 'read';
      return error instanceof Unavailable && !evidenceOf(error).isLasting && !wasLastChance;
    }
    if (this.retry === 'series' && error.status === 400) return this.#seriesRefused(error);
    // A lost race is not stored, so it does not stop an attempt that arrives later.
    if (this.#isKeyed() && error instanceof Conflict) return true;
    if (isVerdict(error)) this.maybeApplied = false;
    return error instanceof Unavailable;
  }

  /** Returns the error of the request, once no more attempts follow. */
  error(): RingdError {
    const last = this.failure ?? new Unavailable('no member took the request within the timeout');
    const doubtsEarlierCall = this.hasCallersKey && evidenceOf(last).maybeApplied;
    if (!this.maybeApplied && !doubtsEarlierCall) return last;
    const error = new MaybeApplied(`the write may have been applied: ${last.message}`, { cause: last });
    error.status = last.status;
    if (this.#isKeyed()) error.idempotencyKey = this.id;
    return error;
  }

  #isKeyed(): boolean {
    return this.retry === 'keyed' || this.retry === 'series';
  }

  /** Reports whether the attempt that has failed may itself have had an effect. */
  #isInconclusive(error: RingdError): boolean {
    const { wasRefused, maybeApplied } = evidenceOf(error);
    // The member can mean no other attempt.
    if (wasRefused && error.status && !(this.#isKeyed() || this.maybeApplied)) return maybeApplied;
    return !wasRefused;
  }

  #useReceipt(): void {
    this.retry = 'keyed';
    this.id = randomUUID();
  }

  /** Handles a refusal that may be due to the series: by a member of 0.8, a full key or a wrong clock. */
  #seriesRefused(error: RingdError): boolean {
    if (this.maybeApplied) return error.field === FIRST_ATTEMPT; // another member may not have been rolled back
    this.wasLate = error.field === 'Idempotency-Key';
    if (this.series && (this.wasLate || error.field === 'request_id')) {
      restingUntil.set(this.series, performance.now() + REST_FOR_MS);
    }
    if (this.wasLate) {
      this.maybeApplied = true; // the member may have got a proxy's second copy
    } else {
      this.#useReceipt();
    }
    return true;
  }
}

/** Reports whether a member has refused all attempts. It can know that only if it got as far as the stored key. */
function isVerdict(error: RingdError): boolean {
  const lacksValue = error.status === 404 && error.field === 'key';
  const isAboutValue = lacksValue || [ConditionFailed, Conflict, ServiceError].some((kind) => error instanceof kind);
  return isAboutValue && !evidenceOf(error).maybeApplied;
}

/** Ranks errors by how much they tell the caller: a member's answer, another cluster's answer, and a broken connection. */
function weight(error: RingdError): number {
  if (error.status) return 2;
  return error.field === 'cluster' ? 1 : 0;
}
