// The table of the members.
import { byId, html, render } from './dom.js';
import * as format from './format.js';
import { state, swatch, table } from './parts.js';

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
  if (unreachable) return lines(state('warning', member.state), `can't reach ${unreachable.join(', ')}`);
  return lines(state(member.state === 'joined' ? 'well' : 'unknown', member.state), `up ${format.duration(uptimeSeconds)}`);
}

const COLUMNS = {
  Member: ({ name, colour, report }) => lines([swatch(colour), html('b', {}, name)], report?.version),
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
  Memory: measured((now, { memoryLimitBytes }) => lines(format.bytes(now.memoryBytes), `of ${format.bytes(memoryLimitBytes)}`)),
  Disk: measured((now) => lines(format.bytes(now.storeBytes), `${format.bytes(now.diskFreeBytes)} free`)),
  Hints: measured((now) => format.bytes(now.hintBytes)),
};

export function showMembers({ members, health }) {
  const rows = members.map((member) => ({ ...member, alarms: (health?.alarms ?? []).filter((alarm) => alarm.member === member.name) }));
  render(byId('members'), table(rows, COLUMNS, ({ name }) => name));
}
