// What all calls of a client share.
import { watch } from './discovery.js';
import { toBase64 } from './encoding.js';
import { Gatherer } from './gather.js';
import { Member } from './member.js';
import { SeriesPool } from './series.js';
import { TlsFiles } from './tls.js';

const DEFAULT_PORT = 7602;
// The budget for retries after "overloaded" allows a burst of them, and then one for every ten successes.
const BUDGET_MAX = 100;
const BUDGET_PER_SUCCESS = 0.1;

/** A login or a file implies TLS. Each new connection reads changed files. */
export interface ClientOptions {
  user?: string;
  password?: string;
  /** The CA that has signed the members' certificates, in place of the public CAs. */
  caFile?: string;
  /** A client certificate, in place of user and password. */
  certFile?: string;
  keyFile?: string;
  /** How long a call may take, with all its retries. The default is 15 seconds. */
  timeoutMs?: number;
  /** When a call turns from a silent member to the next. The default is 2 seconds. */
  attemptTimeoutMs?: number;
  /** How many connections to each member may be open. Further requests wait. The default is 32. */
  poolSize?: number;
}

/** The options of a bucket type that decide which writes it allows, and how they are retried. */
export interface TypeFacts {
  strict: boolean;
  last_write_wins: boolean;
  ttl: string;
  takesSeries: boolean;
  takesAllSeries: boolean;
}

export class Cluster {
  /** It is empty until the client follows the cluster. */
  id = '';
  readonly given: Member[];
  /** All that the cluster lists, by their advertised addresses. */
  readonly learned = new Map<string, Member>();
  /** Those that take turns. */
  members: Member[];
  readonly newMember: (url: URL) => Member;
  readonly headers: Record<string, string> = {};
  readonly series = new SeriesPool();
  readonly gatherer = new Gatherer();
  readonly timeoutMs: number;
  readonly attemptTimeoutMs: number;
  readonly types = new Map<string, TypeFacts & { cachedUntil: number }>();
  /** Whether the last generated key had this machine's time. */
  sharesClock = false;
  /** By a look at the cluster, with no success of a call since. */
  isLoginRefused = false;
  isClosed = false;
  /** Only the clients of a test's server have it. */
  losesAnswer?: () => boolean;
  readonly #user?: string;
  #isWatched = false;
  #turn: number;
  #budget = BUDGET_MAX;

  constructor(addresses: readonly string[], options: ClientOptions) {
    const { user, password, caFile, certFile, keyFile, timeoutMs = 15_000, attemptTimeoutMs = 2000, poolSize = 32 } = options;
    if (addresses.length === 0) throw new TypeError('give the address of at least one member');
    if ((user === undefined) !== (password === undefined)) throw new TypeError('give both user and password, or neither');
    if (keyFile && !certFile) throw new TypeError('keyFile needs certFile');
    const needsTls = Boolean(user || caFile || certFile);
    const tls = new TlsFiles(caFile, certFile, keyFile);
    this.newMember = (url) => new Member(url, tls, poolSize);
    this.given = addresses.map((address) => this.newMember(urlOf(address.trim(), needsTls)));
    this.members = this.given;
    this.#user = user;
    if (user && password !== undefined) this.setPassword(password);
    this.timeoutMs = timeoutMs;
    this.attemptTimeoutMs = attemptTimeoutMs;
    this.#turn = Math.floor(Math.random() * addresses.length);
  }

  setPassword(password: string): void {
    if (!this.#user) throw new TypeError('the client has no user');
    this.headers.Authorization = `Basic ${toBase64(`${this.#user}:${password}`)}`;
  }

  /** Returns the members in turn. It prefers those that are not avoided, and then those that were not tried. */
  pick(tried: Member[], now: number): Member {
    if (!this.#isWatched) void watch(new WeakRef(this));
    this.#isWatched = true;
    if (this.#isReplaced()) this.#startOver();
    const isUsable = (member: Member) => member.avoidedUntil <= now;
    const usable = some(this.members, isUsable) ?? some(this.given, isUsable) ?? this.members;
    const best = some(usable, (member) => !tried.includes(member)) ?? usable;
    this.#turn++;
    return best[this.#turn % best.length];
  }

  setId(id: string): void {
    this.id = id;
    for (const member of this.given) member.clusterId = id;
  }

  /** Reports whether a new cluster has all addresses of the old one, as in tests. One with TLS must not get the login. */
  #isReplaced(): boolean {
    const { members, given } = this;
    return members.every((member) => member.isForeign && !member.hasTls) && members.some((member) => given.includes(member));
  }

  #startOver(): void {
    this.setId('');
    this.learned.clear();
    this.members = this.given;
    this.types.clear();
    for (const member of this.given) {
      member.isForeign = false;
      member.mustNameCluster = false;
      member.vacated = undefined;
    }
  }

  noteSuccess(): void {
    this.isLoginRefused = false;
    this.#budget = Math.min(this.#budget + BUDGET_PER_SUCCESS, BUDGET_MAX);
  }

  spendRetry(): boolean {
    if (this.#budget < 1) return false;
    this.#budget--;
    return true;
  }

  close(): void {
    this.isClosed = true;
    for (const member of [...this.given, ...this.learned.values()]) member.close();
  }
}

/** Returns the members that fit, unless there are none. */
function some(members: Member[], fits: (member: Member) => boolean): Member[] | undefined {
  const fitting = members.filter(fits);
  return fitting.length > 0 ? fitting : undefined;
}

function urlOf(address: string, needsTls: boolean): URL {
  const port = /:\d+$/.test(address) ? '' : `:${DEFAULT_PORT}`;
  const text = address.includes('://') ? address : `${needsTls ? 'https' : 'http'}://${address}${port}`;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (!url || !/^https?:$/.test(url.protocol) || url.href !== `${url.origin}/`) {
    throw new TypeError('an address must be HOST:PORT, http://HOST:PORT or https://HOST:PORT');
  }
  if (needsTls && url.protocol === 'http:') throw new TypeError(`${address}: a login or a certificate needs https`);
  return url;
}
