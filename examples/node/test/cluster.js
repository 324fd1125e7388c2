// Real members for tests, with TLS and accounts. "make build" builds the programs.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

export const WITHIN_MS = 60_000; // generous, for a busy machine
const PASSWORD = 'pässword: for tests';

const path = (relative) => fileURLToPath(new URL(relative, import.meta.url));

/** Calls attempt until it succeeds. */
export async function eventually(attempt) {
  const end = performance.now() + WITHIN_MS;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > end) throw error;
      await sleep(50);
    }
  }
}

export class Cluster {
  dir = mkdtempSync(join(tmpdir(), 'ringd-example-'));
  members = [];
  #env = {};

  /** Starts four members. The certificate names the address of the first one only. */
  async start() {
    await this.ringctl('cert', 'ca');
    await this.ringctl('cert', 'member', 'm*', '127.0.0.1', '--out', 'tls');
    writeFileSync(join(this.dir, 'password'), PASSWORD, { mode: 0o600 });
    const seed = await this.#startMember(1, '--bootstrap', '--partitions=32');
    await Promise.all([2, 3, 4].map((n) => this.#startMember(n, `--join=${seed}`)));

    const ca = join(this.dir, 'tls', 'ca.crt');
    this.options = { seeds: [seed], ca: readFileSync(ca), user: 'admin', password: PASSWORD, timeoutMs: WITHIN_MS };
    this.#env = { RINGCTL_ADDR: seed, RINGCTL_TLS_CA: ca, RINGCTL_USER: 'admin', RINGCTL_PASSWORD: PASSWORD };
    await eventually(() => this.ringctl('commit', '--yes'));
    for (const { address } of this.members) {
      await eventually(() => this.ringctl('keys', 'none', '--addr', address, '--tls-server-name', 'localhost'));
    }
  }

  async stop() {
    await Promise.all(this.members.map((member) => member.kill()));
    rmSync(this.dir, { recursive: true });
  }

  ringctl(...args) {
    return this.#run(path('../../../bin/ringctl'), args);
  }

  cart(...args) {
    return this.#run(process.execPath, [path('../cart.js'), ...args]);
  }

  async #run(program, args) {
    const { stdout } = await promisify(execFile)(program, args, { cwd: this.dir, env: this.#env });
    return stdout.trim();
  }

  async #startMember(n, ...args) {
    const name = `m${n}`;
    const child = spawn(path('../../../bin/ringd'), [
      `--name=${name}`, `--data-dir=${name}`, `--listen=127.0.0.${n}:0`, '--log-level=error',
      '--tls-dir=tls', '--admin-password-file=password', ...args,
    ], { cwd: this.dir, env: {}, stdio: ['ignore', 'ignore', 'inherit'] });
    const ended = once(child, 'exit');
    const kill = () => {
      child.kill('SIGKILL');
      return ended;
    };
    const member = { name, kill };
    this.members.push(member);
    member.address = await eventually(() => JSON.parse(readFileSync(join(this.dir, name, 'endpoints.json'))).grpc);
    return member.address;
  }
}
