// The idempotency keys with which a write of a strict key needs no receipt. sdk/DESIGN.md has the reasons.
import { randomBytes } from 'node:crypto';

export const PREFIX = 'ringd-series-';
/** A key is written only by the series of its stripe, so it has to remember few of them. */
const STRIPES = 1021;
/** It is longer than a bucket type is cached, since its lookup detects old members. */
const SUSPENDED_FOR_MS = 120_000;

/** A run of writes, each of which begins after the one before has a known outcome. */
export class Series {
  readonly #name = randomBytes(5).toString('hex');
  #timeMs = 0;

  constructor(
    readonly pool: SeriesPool,
    private readonly idle: Series[],
  ) {}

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
  #suspendedUntil = 0;

  /** Returns a series that no other write is using, unless series are suspended. */
  take(path: string): Series | undefined {
    if (performance.now() < this.#suspendedUntil) return undefined;
    const stripe = Buffer.from(path).reduce((hash, byte) => (31 * hash + byte) % STRIPES, 0);
    this.#idle[stripe] ??= [];
    return this.#idle[stripe].pop() ?? new Series(this, this.#idle[stripe]);
  }

  suspend(): void {
    this.#suspendedUntil = performance.now() + SUSPENDED_FOR_MS;
  }
}
