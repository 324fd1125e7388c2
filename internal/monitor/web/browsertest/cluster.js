// Real members for the tests. "make build" builds the programs; RINGD_BIN names another directory for them.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

export const WITHIN_MS = 60_000; // generous, for a busy machine
export const PASSWORD = 'pässword: for tests';

const BIN = resolve(process.env.RINGD_BIN ?? fileURLToPath(new URL('../../../../bin', import.meta.url)));

/** eventually calls attempt until it succeeds. */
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
  #dir = mkdtempSync(join(tmpdir(), 'ringd-page-'));
  #members = new Map();
  #flags = ['--alarm-patience=0.1', '--log-level=error'];
  #env = {};
  #redisAddress;

  /** start starts the members n1, n2 and so on, and returns their addresses. A secure cluster has TLS, and the user admin. */
  async start({ size, secure = false, partitions = 64, redis = false, backups = false }) {
    if (secure) await this.#secure();
    if (redis) this.#flags.push('--redis=127.0.0.1:0');
    if (backups) await this.#prepareBackups();
    // At n1 each request is slow, so that the names of keys appear in events.
    const { grpc, http, redis: redisAddress } = await this.add('n1', '--bootstrap', `--partitions=${partitions}`, `--replicas=${size}`, '--zone=zone-1', '--slow-request=1ns');
    this.#env.RINGCTL_ADDR = grpc;
    this.address = grpc;
    this.#redisAddress = redisAddress;
    this.url = `${secure ? 'https' : 'http'}://${http}/ui/`;
    const others = await Promise.all(Array.from({ length: size - 1 }, (_, i) => this.add(`n${i + 2}`, `--zone=zone-${i + 2}`)));
    await eventually(() => this.ringctl('commit', '--yes'));
    for (const address of [grpc, ...others.map((other) => other.grpc)]) await eventually(() => this.#checkReachesAll(address, size));
    return [{ grpc, http }, ...others];
  }

  /**
   * checkReachesAll fails unless all owners of a key answer a member. It must not read or list keys: ringctl may send such
   * requests to n1 whatever --addr says, and n1 reports only 20 slow requests a minute.
   */
  async #checkReachesAll(address, size) {
    const { stdout } = await this.ringctl('inspect', 'none', 'none', '--output=json', `--addr=${address}`);
    assert.equal(JSON.parse(stdout).copies.filter((copy) => !copy.error).length, size, stdout);
  }

  async #secure() {
    await this.ringctl('cert', 'ca');
    await this.ringctl('cert', 'member', 'n*', '127.0.0.1', '--out', 'tls');
    this.#flags.push('--tls-dir=tls', `--admin-password-file=${this.file('password', PASSWORD)}`);
    this.#env = { RINGCTL_TLS_CA: 'tls/ca.crt', RINGCTL_USER: 'admin', RINGCTL_PASSWORD: PASSWORD };
  }

  async #prepareBackups() {
    await this.ringctl('backup', 'init', 'backups', '--key-file=backup.key');
    this.#flags.push(`--backup-to=${join(this.#dir, 'backups')}`, '--backup-key-file=backup.key');
  }

  /** redis sends commands to n1's Redis port, and fails if one of them does. */
  async redis(...commands) {
    const [host, port] = this.#redisAddress.split(':');
    const socket = connect({ host, port, timeout: WITHIN_MS });
    socket.on('timeout', () => socket.destroy(new Error('no reply from the Redis port')));
    const bulk = (word) => `$${Buffer.byteLength(`${word}`)}\r\n${word}\r\n`;
    socket.write([...commands, ['QUIT']].map((words) => `*${words.length}\r\n${words.map(bulk).join('')}`).join(''));
    assert.doesNotMatch(Buffer.concat(await socket.toArray()).toString(), /^-/m);
  }

  /** add starts a member, and returns its addresses. */
  add(name, ...flags) {
    if (this.#env.RINGCTL_ADDR) flags.push(`--join=${this.#env.RINGCTL_ADDR}`);
    const child = spawn(join(BIN, 'ringd'), [`--name=${name}`, `--data-dir=${name}`, '--listen=127.0.0.1:0', ...this.#flags, ...flags],
      { cwd: this.#dir, env: {}, stdio: ['ignore', 'ignore', 'inherit'] });
    this.#members.set(name, { child, ended: once(child, 'exit') });
    return eventually(() => JSON.parse(readFileSync(join(this.#dir, name, 'endpoints.json'))));
  }

  kill(name) {
    const { child, ended } = this.#members.get(name);
    child.kill('SIGKILL');
    return ended;
  }

  async stop() {
    await Promise.all([...this.#members.keys()].map((name) => this.kill(name)));
    rmSync(this.#dir, { recursive: true });
  }

  /** file writes a file that ringctl and the members can read, and returns its name. */
  file(name, content) {
    writeFileSync(join(this.#dir, name), content, { mode: 0o600 });
    return name;
  }

  ringctl(...args) {
    return promisify(execFile)(join(BIN, 'ringctl'), ['--timeout=30s', ...args], { cwd: this.#dir, env: this.#env });
  }
}
