// The idempotency keys with which a write needs no receipt. sdk/DESIGN.md has the reasons.
import { randomBytes } from 'node:crypto';
import { type Key, toBytes } from './encoding.js';

export const PREFIX = 'ringd-series-';
/** A key is written only by the series of its stripe, so it has to remember few of them. */
const STRIPES = 1021;
/** How far the clocks may differ for an InsertSeries. Members allow twice that. */
const CLOCK_GAP_MAX_MS = 50;

/** A run of writes, each of which begins after the one before has a known outcome. */
export class Series {
  readonly #name = randomBytes(5).toString('hex');
  #timeMs = 0;

  constructor(private readonly idle: Series[]) {}

  nextKey(): string {
    this.#timeMs = Math.max(Date.now(), this.#timeMs + 1);
    return `${PREFIX}${hex(this.#timeMs, 12)}${this.#name}`;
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

/** Orders the inserts of one millisecond. */
const lastInsert = { timeMs: 0, number: 0 };

/** The series of a single insert. The generated key has its time, and a hash of its random digits. */
export class InsertSeries {
  nextKey(): string {
    const timeMs = Date.now();
    lastInsert.number = timeMs === lastInsert.timeMs ? (lastInsert.number + 1) % 0x10000 : 0;
    lastInsert.timeMs = timeMs;
    return `${PREFIX}${hex(timeMs, 12)}${hex(lastInsert.number, 4)}${randomBytes(8).toString('hex')}`;
  }
}

/** Reports whether this machine's clock agrees with the key of an insert that has just ended. */
export function hasOurTime(generatedKey: Key, beganMs: number): boolean {
  const generatedMs = Number.parseInt(toBytes(generatedKey).subarray(-32, -20).toString(), 16);
  return beganMs - CLOCK_GAP_MAX_MS <= generatedMs && generatedMs <= Date.now() + CLOCK_GAP_MAX_MS;
}

function hex(n: number, digits: number): string {
  return n.toString(16).padStart(digits, '0');
}
