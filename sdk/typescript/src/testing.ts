// A real ringd for an application's tests: import it from '@ringd/client/testing'.
import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { closeSync, fstatSync, openSync, readSync, unlinkSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { checked, checker } from './arguments.js';
import { Client, clusterOf } from './client.js';
import type { ClientOptions } from './cluster.js';

/** In the error of a start that has failed. */
const LOG_LENGTH_MAX = 4000;

export interface ServerOptions {
  /** The number of members. The default is 1. */
  nodes?: number;
  /** The default is $RINGD_PROGRAM, or else ringd in the PATH. */
  program?: string;
}

const checkOptions = checker('Server', ['nodes', 'program']);

type Addresses = Record<'http' | 'grpc' | 'redis', string>;

/** A cluster on free ports. It ends, and removes its data, at stop or when this process ends in any way. */
export class Server {
  readonly #options: ServerOptions;
  readonly #clients: Client[] = [];
  #process?: DevProcess;
  #members: Addresses[] = [];
  #lossesLeft = 0;

  constructor(options: ServerOptions = {}) {
    checkOptions([options]);
    this.#options = options;
  }

  /** The members' addresses, with commas between them. */
  get http(): string {
    return this.#addresses('http');
  }

  get grpc(): string {
    return this.#addresses('grpc');
  }

  get redis(): string {
    return this.#addresses('redis');
  }

  /** Returns a new client, which stop closes. */
  client(options?: ClientOptions): Client {
    const client = new Client(this.http, options);
    clusterOf(client).losesAnswer = () => this.#lossesLeft-- > 0;
    this.#clients.push(client);
    return client;
  }

  /** Makes this server's clients lose the answers to so many attempts of writes. Members still carry those out. */
  @checked('count?')
  loseAnswers(count = Infinity): void {
    this.#lossesLeft = count;
  }

  /** Freezes a member, as if its host had failed. The first has the index 0. */
  @checked('index:member')
  stopMember(index: number): void {
    process.kill(this.#processOf(index), 'SIGSTOP');
  }

  @checked('index:member')
  resumeMember(index: number): void {
    process.kill(this.#processOf(index), 'SIGCONT');
  }

  /** Starts the cluster, or replaces it with a new one at the same addresses. Bucket types are gone too. */
  async reset(): Promise<void> {
    this.#lossesLeft = 0;
    if (this.#process) this.#process.askForReset();
    else this.#process = new DevProcess(this.#options);
    try {
      this.#members = await this.#process.ready();
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  async stop(): Promise<void> {
    for (const client of this.#clients.splice(0)) client.close();
    const stopping = this.#process?.stop();
    this.#process = undefined;
    this.#members = [];
    await stopping;
  }

  #processOf(index: number): number {
    const starts = this.#process?.log().matchAll(new RegExp(`^n${index} \\| runs as process (\\d+)$`, 'gm')) ?? [];
    const last = [...starts].at(-1);
    if (!last) throw new TypeError(`no member has the index ${index}`);
    return Number(last[1]);
  }

  #addresses(kind: keyof Addresses): string {
    if (this.#members.length === 0) throw new Error('ringd does not run: use it in a test, or in a later beforeEach');
    return this.#members.map((member) => member[kind]).join(',');
  }
}

/** Returns an empty cluster once it serves. */
export async function startServer(options?: ServerOptions): Promise<Server> {
  const server = new Server(options);
  await server.reset();
  return server;
}

type Hook = (run: () => Promise<void>) => unknown;

/** Gives each test of a file an empty cluster. It takes the hooks of Jest or Vitest, or beforeEach and after of node:test. */
export function useServer(beforeEach: Hook, afterAll: Hook, options?: ServerOptions): Server {
  const server = new Server(options);
  beforeEach(() => server.reset());
  afterAll(() => server.stop());
  return server;
}

/** One "ringd dev". It keeps Node from ending only while somebody waits for it. */
class DevProcess {
  readonly #child: ChildProcess;
  readonly #output: Socket;
  readonly #lines: AsyncIterator<string>;
  /** A file, because ringd still writes to it after this process is killed. */
  readonly #log: number;
  readonly #ended: Promise<Error | undefined>;

  constructor({ nodes = 1, program = process.env.RINGD_PROGRAM || 'ringd' }: ServerOptions) {
    const path = join(tmpdir(), `ringd-${randomUUID()}.log`);
    this.#log = openSync(path, 'wx+', 0o600);
    unlinkSync(path);
    const args = ['dev', '--temporary', '--json', '--base-port=0', '--partitions=8', `--nodes=${nodes}`];
    // The members would take their settings from RINGD_ variables, and might join a real cluster.
    const kept = Object.entries(process.env).filter(([name]) => name === 'RINGD_MEMORY' || !name.startsWith('RINGD_'));
    // Detached, ringd survives a signal to the tests' process group. It ends when its input does.
    this.#child = spawn(program, args, { env: Object.fromEntries(kept), stdio: ['pipe', 'pipe', this.#log], detached: true });
    this.#ended = new Promise((resolve) => this.#child.on('error', resolve).on('exit', () => resolve(undefined)));
    this.#child.stdin?.on('error', () => {}); // ready reports that ringd has ended
    this.#output = this.#child.stdout as Socket;
    this.#lines = createInterface(this.#output)[Symbol.asyncIterator]();
  }

  askForReset(): void {
    this.#child.stdin?.write('\n');
  }

  async ready(): Promise<Addresses[]> {
    this.#child.ref();
    this.#output.ref();
    for (let line = await this.#lines.next(); !line.done; line = await this.#lines.next()) {
      if (!line.value.startsWith('{')) continue;
      this.#child.unref();
      this.#output.unref();
      return JSON.parse(line.value).members;
    }
    const cause = await this.#ended;
    if (cause) throw new Error(`${cause.message}: put ringd in the PATH, or set RINGD_PROGRAM to its file`, { cause });
    throw new Error(`ringd dev has ended. It has to be of release 0.8 or later. Its log:\n${this.log().slice(-LOG_LENGTH_MAX)}`);
  }

  async stop(): Promise<void> {
    this.#child.ref();
    this.#child.stdin?.end();
    await this.#ended;
    closeSync(this.#log);
  }

  log(): string {
    const all = Buffer.alloc(fstatSync(this.#log).size);
    return all.toString('utf8', 0, readSync(this.#log, all, 0, all.length, 0));
  }
}
