// Learns the cluster's members in the background. sdk/DESIGN.md has the reasons.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from './cluster.js';
import type { Member, Response } from './member.js';

/** A short program never pays for it. */
const FIRST_LOOK_AFTER_MS = 1000;
const LOOK_EVERY_MS = 5000;
/** Members, in one look. */
const ASKS_MAX = 3;
/** In this pause before each request, a program that has nothing else to do ends. */
const PAUSE_MS = 10;
/** The wire version of release 0.9. */
const NAMES_CLUSTER_SINCE = 12;

interface Status {
  cluster_id: string;
  members: (Record<'name' | 'http_address' | 'state' | 'role' | 'liveness', string> & { wire_version: number })[];
}

/** Ends when the client is closed or freed. */
export async function watch(reference: WeakRef<Cluster>): Promise<void> {
  await sleep(FIRST_LOOK_AFTER_MS, undefined, { ref: false });
  while (reference.deref()?.isClosed === false) {
    await look(reference.deref() as Cluster).catch(() => {}); // what has answered is no member
    await sleep(LOOK_EVERY_MS * (0.8 + 0.4 * Math.random()), undefined, { ref: false });
  }
}

async function look(cluster: Cluster): Promise<void> {
  if (cluster.isLoginRefused) return; // each further refusal would be a line in the audit log
  const tried: Member[] = [];
  while (tried.length < ASKS_MAX) {
    const member = cluster.pick(tried, performance.now());
    if (tried.includes(member)) return;
    tried.push(member);
    const response = await ask(cluster, member, 'GET', '/v1/status', cluster.headers);
    if (response?.status === 401) {
      cluster.isLoginRefused = true;
      return;
    }
    if (response?.status === 200) return follow(cluster, member, JSON.parse(response.body.toString()));
  }
}

async function follow(cluster: Cluster, source: Member, status: Status): Promise<void> {
  const rows = status.members.filter((row) => row.http_address && row.state !== 'gone');
  const listed = new Map(rows.map((row) => [row.http_address, row]));
  // At any other address, a proxy, NAT or a port forward is in between.
  if (!cluster.id && source.addressAmong(listed)) cluster.setId(status.cluster_id);
  if (cluster.id !== status.cluster_id) return;
  for (const member of cluster.given) {
    if (member.vacated) await greet(cluster, member); // its host name may lead to another member by now
    const row = listed.get(member.addressAmong(listed) ?? '');
    member.vacated = row ? undefined : (member.addressAmong(cluster.learned) ?? member.vacated);
    if (row) member.mustNameCluster = row.wire_version >= NAMES_CLUSTER_SINCE;
  }
  const members = cluster.given.filter((member) => !member.vacated);
  const covered = new Set(members.map((member) => member.addressAmong(listed)));
  for (const address of cluster.learned.keys()) {
    if (!listed.has(address)) cluster.learned.delete(address);
  }
  for (const [address, row] of listed) {
    const member = cluster.learned.get(address) ?? cluster.newMember(new URL(`${source.url.protocol}//${address}`));
    cluster.learned.set(address, member);
    member.name = row.name;
    member.clusterId = status.cluster_id;
    if (covered.has(address) || row.role === 'gateway') continue;
    if (cluster.members.includes(member) || (row.liveness === 'ALIVE' && (await greet(cluster, member)))) members.push(member);
  }
  // The client may have started over meanwhile.
  if (members.length > 0 && cluster.id === status.cluster_id) cluster.members = members;
}

/** Reports whether a connection to the member passes its checks. */
async function greet(cluster: Cluster, member: Member): Promise<boolean> {
  return (await ask(cluster, member, 'HEAD', '/healthz', {})) !== undefined;
}

async function ask(
  cluster: Cluster,
  member: Member,
  method: string,
  target: string,
  headers: Record<string, string>,
): Promise<Response | undefined> {
  await sleep(PAUSE_MS, undefined, { ref: false });
  if (cluster.isClosed) return undefined;
  const attempt = { method, target, headers, timeoutMs: cluster.attemptTimeoutMs, skipsPool: true, isBackground: true };
  return member.send(attempt, Infinity).catch(() => undefined);
}
