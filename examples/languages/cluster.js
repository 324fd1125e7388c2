// The cluster of "make run", on free ports. "make build" builds the programs.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

const BIN = fileURLToPath(new URL('../../bin', import.meta.url));
export const WITHIN_MS = 120_000; // generous, for a busy machine

/** until waits until holds returns true. */
export async function until(holds) {
  const end = performance.now() + WITHIN_MS;
  while (!(await holds())) {
    if (performance.now() > end) throw new Error(`waited in vain for ${holds}`);
    await sleep(20);
  }
}

export class Cluster {
  /** first has the addresses of the first member: grpc and http. */
  first;
  #others = [];
  #dev;
  #ended;

  async start(dir) {
    const command = ['dev', `--dir=${dir}`, '--base-port=0', '--partitions=8'];
    const log = `${dir}.log`;
    const logFile = openSync(log, 'w');
    this.#dev = spawn(join(BIN, 'ringd'), command, { env: {}, stdio: ['ignore', 'pipe', logFile] });
    closeSync(logFile);
    this.#ended = once(this.#dev, 'exit');
    for await (const line of createInterface(this.#dev.stdout)) {
      if (!line.startsWith('ready')) continue;
      const [first, ...others] = readFileSync(log, 'utf8').matchAll(/^(\S+) +\| runs as process (\d+)$/gm);
      this.first = JSON.parse(readFileSync(join(dir, first[1], 'endpoints.json')));
      this.#others = others.map(([, , pid]) => Number(pid));
      return;
    }
    throw new Error(`ringd dev ended before it was ready:\n${readFileSync(log)}`);
  }

  /** pauseOthers stops all members but the first, until resumeOthers. */
  async pauseOthers() {
    for (const pid of this.#others) {
      process.kill(pid, 'SIGSTOP');
      await until(() => readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') T '));
    }
  }

  resumeOthers() {
    for (const pid of this.#others) process.kill(pid, 'SIGCONT');
  }

  async stop() {
    this.#dev?.kill();
    await this.#ended;
  }
}
