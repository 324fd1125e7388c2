// The idempotency keys with which a write of a strict key needs no receipt. sdk/DESIGN.md has the reasons.
import { randomBytes } from 'node:crypto';

export const PREFIX = 'ringd-series-';
/** A key is written only by the series of its stripe, so it has to remember few of them. */
const STRIPES = 1021;

/** A run of writes, each of which begins after the one before has a known outcome. */
export class Series {
  readonly #name = randomBytes(5).toString('hex');
  #timeMs = 0;

  constructor(private readonly idle: Series[]) {}

  nextKey(): string {
    this.#timeMs = Math.max(Date.now(), this.#timeMs + 1);
    return `${PREFIX}${this.#timeMs.toString(16).padStart(12, '0')}${this.#name}`;
  }

  /** Lets another write continue the series. The stored key then forgets the outcome of this one. */
  release(): void {
    this.idle.push(this);
  }
}

export class SeriesPool {
  /** By stripe. */
  readonly #idle: Series[][] = [];

  /** Returns a series that no other write is using. */
  take(path: string): Series {
    const stripe = Buffer.from(path).reduce((hash, byte) => (31 * hash + byte) % STRIPES, 0);
    this.#idle[stripe] ??= [];
    return this.#idle[stripe].pop() ?? new Series(this.#idle[stripe]);
  }
}
