import { colour } from './parts.js';
import { call } from './rpc.js';

const HISTORY_SECONDS = 900;
const OVERLAP_SECONDS = 18; // a few points, so that none is missed between two calls
const POINTS_MAX = 4000; // in one answer, of all members; a point covers five seconds

/** SMALL_MAX is the largest cluster in which each member has its own colour and row. */
export const SMALL_MAX = 20;

export const zoneOf = (member) => member.zone ?? 'no zone';

/** Cluster is what the page knows about the cluster. */
export class Cluster {
  /** status, health, warnings and ring are the member's last answers, and updatedAt is their time by the browser's clock. */
  status;
  health;
  /** @type {string[]} */
  warnings = [];
  ring;
  updatedAt = 0;
  /**
   * members has the members of the status, each with its colour and history. A member has a report if it has answered,
   * and otherwise the reason for its silence. Its lastReport is the last one that the page has got.
   */
  members = [];
  /** colours maps the names of the members to their colours or, in a large cluster, the names of the zones. */
  colours = new Map();
  #ringVersion;

  async refresh() {
    const status = await call('Admin/Status');
    const historySeconds = Math.min(this.#missingSeconds(), Math.floor((5 * POINTS_MAX) / (status.members?.length ?? 1)));
    const overview = await call('Monitor/Overview', { historySeconds, withWarnings: true });
    const now = Date.now();
    const ringVersion = JSON.stringify([status.clusterId, status.epoch, status.moves?.done]);
    if (ringVersion !== this.#ringVersion) {
      this.ring = status.hasOwners ? await call('Admin/Ring') : undefined;
      this.#ringVersion = ringVersion;
    }
    this.status = status;
    this.health = overview.health ?? {};
    this.warnings = overview.warnings ?? [];
    this.updatedAt = now;
    const sorted = (status.members ?? []).toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
    const groupOf = this.isLarge ? zoneOf : ({ name }) => name;
    this.colours = new Map([...new Set(sorted.map(groupOf))].map((group, index) => [group, colour(index)]));
    this.members = sorted.map((member) => ({ ...member, colour: this.colours.get(groupOf(member)), ...this.#observe(member.name, overview) }));
  }

  get isLarge() {
    return this.status.members?.length > SMALL_MAX;
  }

  member(name) {
    return this.members.find((member) => member.name === name);
  }

  get moves() {
    return this.status.moves?.active ?? [];
  }

  /** #missingSeconds is how much history the page lacks: all at first, and then the time since the last answer. */
  #missingSeconds() {
    return Math.min(HISTORY_SECONDS, Math.ceil((Date.now() - this.updatedAt) / 1000) + OVERLAP_SECONDS);
  }

  #observe(name, overview) {
    const report = overview.members?.find((member) => member.name === name);
    const silence = this.health.unanswered?.find(({ member }) => member === name)?.reason;
    const known = this.member(name);
    return { report, lastReport: report ?? known?.lastReport, silence, history: mergeHistory(known?.history ?? [], report, this.updatedAt) };
  }
}

/** mergeHistory adds a report's points to the known ones. Clocks may differ, so each point gets its time by the browser's clock. */
function mergeHistory(known, report, now) {
  const points = new Map(known.map((point) => [point.unixMs, point]));
  for (const point of report?.history ?? []) {
    points.set(point.unixMs, { ...point, at: now - (report.nowUnixMs - point.unixMs) });
  }
  return [...points.values()].filter(({ at }) => at > now - HISTORY_SECONDS * 1000).sort((a, b) => a.at - b.at);
}
