// The table of the members.
import { SMALL_MAX, zoneOf } from './cluster.js';
import { byId, fieldById, html, render } from './dom.js';
import * as format from './format.js';
import { note, pageLink, state, swatch, table } from './parts.js';

const lines = (first, second) => [first, html('small', {}, second)];

/** measured makes a column of a member's present figures. */
const measured = (cell) => ({ report }) => (report ? cell(report.present ?? {}, report) : '–');

const percentiles = (p50, p99) => (p99 ? lines(format.latency(p99), `p50 ${format.latency(p50)}`) : '–');

function condition(member) {
  if (!member.report) return lines(state('critical', 'not answering'), html('span', { class: 'long' }, member.silence));
  const { unreachable, uptimeSeconds } = member.report;
  if (member.alarms.length > 0) {
    const critical = member.alarms.some(({ severity }) => severity === 'SEVERITY_CRITICAL');
    return lines(state(critical ? 'critical' : 'warning', member.state), member.alarms.map(({ name }) => name).join(', '));
  }
  if (unreachable) return lines(state('warning', member.state), `can't reach ${format.names(unreachable)}`);
  return lines(state(member.state === 'joined' ? 'well' : 'unknown', member.state), `up ${format.duration(uptimeSeconds)}`);
}

const COLUMNS = {
  Member: ({ name, colour, report }) => lines([swatch(colour), html('b', {}, name)], report?.version),
  Address: (member) => lines(member.grpcAddress, pageLink(member, 'its page')),
  State: condition,
  Zone: ({ zone }) => zone ?? '–',
  Slots: ({ slots, role }) => (role === 'gateway' ? role : format.number(slots)),
  Raft: ({ raft }) => raft ?? '–',
  Reads: measured((now) => format.rate(now.readsPerSecond)),
  Writes: measured((now) => format.rate(now.writesPerSecond)),
  Failed: measured((now) => lines(format.rate(now.failedPerSecond), now.refusedPerSecond && `${format.rate(now.refusedPerSecond)} refused`)),
  'Read p99': measured((now) => percentiles(now.readP50Seconds, now.readP99Seconds)),
  'Write p99': measured((now) => percentiles(now.writeP50Seconds, now.writeP99Seconds)),
  'Disk commit': measured((now) => (now.commitSeconds ? format.latency(now.commitSeconds) : '–')),
  Processor: measured((now, { cores }) => lines(format.number(now.coresUsed), `of ${format.count(cores, 'core')}`)),
  Memory: measured((now, { memoryLimitBytes }) => lines(format.memory(now.memoryBytes), `of ${format.memory(memoryLimitBytes)}`)),
  Disk: measured((now) => lines(format.bytes(now.storeBytes), `${format.bytes(now.diskFreeBytes)} free`)),
  Hints: measured((now) => format.bytes(now.hintBytes)),
};

/** urgency is higher for a member that needs attention sooner. */
const urgency = ({ report, alarms, state, role }) => [state !== 'joined' && role !== 'gateway', !report, report && alarms.length > 0].findLastIndex(Boolean);

export function showMembers({ members, health, isLarge }) {
  const rows = members.map((member) => ({ ...member, alarms: (health?.alarms ?? []).filter((alarm) => alarm.member === member.name) }));
  byId('members-search').hidden = !isLarge;
  const sought = fieldById('members-sought').value.trim().toLowerCase();
  const isSought = (row) => [row.name, zoneOf(row)].some((text) => text.toLowerCase().includes(sought));
  const found = isLarge ? rows.filter(isSought).sort((a, b) => urgency(b) - urgency(a)) : rows;
  const shown = sought ? found : found.slice(0, SMALL_MAX);
  render(byId('members'),
    table(shown, COLUMNS, ({ name }) => name),
    isLarge && note(`${shown.length} of ${rows.length} members. Those that need attention come first.`));
}
