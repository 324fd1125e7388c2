// Decides whether a request may be sent again, and which error its caller gets. sdk/DESIGN.md has the reasons.
import { randomUUID } from 'node:crypto';
import { percentEncode } from './encoding.js';
import { Conflict, MaybeApplied, NoAnswer, type RingdError, ServiceError, Unavailable } from './errors.js';

/** What may follow an attempt whose outcome is unknown. */
export type Retry =
  | 'read' // any number of attempts, because none has an effect
  | 'idempotent' // any number, because a second effect does no harm
  | 'keyed' // any number, under one idempotency key
  | 'resend' // one more, under the same request id
  | 'never';

export interface Idempotency {
  /** Makes several calls one write, even across restarts of the program. */
  idempotencyKey?: string;
}

/** What is known about the attempts of one request. */
export class Attempts {
  readonly retry: Retry;
  maybeApplied = false;
  private readonly hasCallersKey: boolean;
  private id: string;
  private failure?: RingdError;

  constructor(retry: Retry, idempotencyKey?: string) {
    this.hasCallersKey = idempotencyKey !== undefined;
    this.retry = this.hasCallersKey ? 'keyed' : retry;
    this.id = idempotencyKey ?? (retry === 'keyed' ? randomUUID() : '');
  }

  copy(): Attempts {
    return Object.assign(new Attempts(this.retry), this);
  }

  nextHeaders(): Record<string, string> {
    if (this.retry === 'keyed') return { 'Idempotency-Key': percentEncode(this.id) };
    if (this.retry !== 'resend') return {};
    if (this.maybeApplied) return { 'Ringd-Request-Id': this.id, 'Ringd-Resent': 'true' };
    this.id = uuid7();
    return { 'Ringd-Request-Id': this.id };
  }

  /** Reports whether the request ends if the outcome of the next attempt is unknown. */
  isLastChance(): boolean {
    return this.retry === 'never' || (this.retry === 'resend' && this.maybeApplied);
  }

  /** Records the failure of an attempt, and reports whether another may follow. */
  failed(error: RingdError): boolean {
    if (error.status || !this.failure?.status) this.failure = error; // an answer says more than a broken connection
    if (isInconclusive(error)) {
      const wasLastChance = this.isLastChance();
      this.maybeApplied = this.retry !== 'read';
      return !wasLastChance;
    }
    // A lost race is not stored in the receipt, so it does not stop an attempt that arrives later.
    if (this.retry === 'keyed' && error instanceof Conflict) return true;
    if ((this.retry === 'keyed' || this.retry === 'idempotent') && isVerdict(error)) this.maybeApplied = false;
    return error instanceof Unavailable;
  }

  /** Returns the error of the request, once no more attempts follow. */
  error(): RingdError {
    const last = this.failure ?? new Unavailable('no member took the request within the timeout');
    // The caller may have used its idempotency key before, and these errors come before a member looks that up.
    const isUnchecked = last instanceof Unavailable || last.field === 'request_id' || last.field === 'quota';
    if (!this.maybeApplied && !(this.hasCallersKey && isUnchecked)) return last;
    const error = new MaybeApplied(`the write may have been applied: ${last.message}`, { cause: last });
    error.status = last.status;
    if (this.retry === 'keyed') error.idempotencyKey = this.id;
    return error;
  }
}

function isInconclusive(error: RingdError): boolean {
  return error instanceof NoAnswer ? error.wasSent : error.status >= 500 && error.status !== 503;
}

/** Reports whether the error holds for all attempts, unlike a failed login, for example. */
function isVerdict(error: RingdError): boolean {
  const { status, field } = error;
  return status === 409 || status === 412 || (status === 404 && field === 'key') || error instanceof ServiceError;
}

function uuid7(): string {
  const afterVersion = randomUUID().slice(15).replaceAll('-', '');
  return `${Date.now().toString(16).padStart(12, '0')}7${afterVersion}`;
}
