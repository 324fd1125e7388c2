// Runs the examples of docs/languages.md as the page shows them, and compares what they print.
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Cluster, WITHIN_MS, until } from './cluster.js';
import { examplesBelow } from './page.js';
import { startProxy } from './proxy.js';

const PYTHON = process.env.PYTHON ?? '/usr/bin/python3';
const inClone = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url));

// The libraries retry without a word, so they have no timedOut.
const LANGUAGES = [
  { heading: 'curl', user: 'erin', needs: 'command -v curl openssl', timedOut: /504/ },
  { heading: 'Python', user: 'frank', needs: `${PYTHON} -c 'import httptools'` },
  { heading: 'JavaScript', user: 'grace', needs: 'command -v node' },
  { heading: 'gRPC', user: 'heidi', needs: 'command -v grpc_python_plugin', timedOut: /after DEADLINE_EXCEEDED/, protocol: 'grpc' },
];

describe('docs/languages.md', () => {
  const dir = mkdtempSync(join(tmpdir(), 'ringd-languages-'));
  const cluster = new Cluster();

  before(async () => {
    symlinkSync(inClone('api'), join(dir, 'api'));
    mkdirSync(join(dir, 'node_modules/@ringd'), { recursive: true });
    symlinkSync(inClone('sdk/typescript'), join(dir, 'node_modules/@ringd/client'));
    await cluster.start(join(dir, 'cluster'));
    const [addresses, ...setUp] = examplesBelow('Before you begin');
    assert.match(addresses.script, /^export STORE_HTTP=\S+ STORE_GRPC=\S+\n$/); // run sets them, to free ports
    await run(setUp, cluster.first);
  });
  after(async () => {
    await cluster.stop();
    rmSync(dir, { recursive: true });
  });

  /** run runs examples against a member's addresses, and returns what they wrote to stderr. */
  async function run(examples, { http, grpc }) {
    assert.ok(examples.some(({ script }) => script), 'the page has nothing to run');
    const env = { PATH: process.env.PATH, HOME: dir, PYTHONPATH: inClone('sdk/python'), STORE_HTTP: http, STORE_GRPC: grpc };
    let complaints = '';
    for (const { file, text, script, prints } of examples) {
      if (file) {
        writeFileSync(join(dir, file), text);
        continue;
      }
      const { stdout, stderr } = await promisify(execFile)('bash', ['--norc', '-euo', 'pipefail', '-c', script.replace(/^python3/, PYTHON)], { cwd: dir, env, timeout: WITHIN_MS });
      if (prints) assert.equal(stdout.trimEnd(), prints.trimEnd(), stderr);
      complaints += stderr;
    }
    return complaints;
  }

  async function visitsOf(user) {
    const answer = await fetch(`http://${cluster.first.http}/v1/types/counters/buckets/visits/datatypes/${user}?r=all`);
    return (await answer.json()).entries?.[0]?.counter;
  }

  for (const { heading, user, needs, timedOut = /^$/, protocol = 'http' } of LANGUAGES) {
    const skip = spawnSync('bash', ['-c', needs]).status !== 0 && `"${needs}" finds nothing`;

    // The increment has two unknown outcomes. Its first attempt is applied, but the answer is lost. Its second attempt
    // times out, because two of the three members are paused.
    it(heading, { skip }, async (t) => {
      const faults = [
        (loseAnswer) => loseAnswer(until(() => visitsOf(user))),
        () => cluster.pauseOthers(),
        () => cluster.resumeOthers(),
      ];
      const proxy = await startProxy(cluster.first[protocol], 'visits', (loseAnswer) => faults.shift()?.(loseAnswer));
      t.after(() => {
        cluster.resumeOthers();
        proxy.close();
      });
      assert.match(await run(examplesBelow(heading), { ...cluster.first, [protocol]: proxy.address }), timedOut);
      assert.equal(faults.length, 0, 'the increment was sent fewer than three times');
    });
  }
});
