import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { promisify } from 'node:util';
import { Cluster, WITHIN_MS } from '../languages/cluster.js';

describe('a generated client', () => {
  const dir = mkdtempSync(join(tmpdir(), 'ringd-openapi-'));
  const cluster = new Cluster();

  /** run returns what a program prints. */
  async function run(program, ...args) {
    const env = { PATH: process.env.PATH, STORE_HTTP: cluster.first.http };
    const ended = promisify(execFile)(program, args, { cwd: import.meta.dirname, env, timeout: WITHIN_MS });
    const { stdout } = await ended.catch((error) => assert.fail(error.message + error.stdout)); // tsc complains on stdout
    return stdout;
  }

  before(async () => {
    await cluster.start(join(dir, 'cluster'));
    await run('npm', 'run', 'generate');
  });
  after(async () => {
    await cluster.stop();
    rmSync(dir, { recursive: true });
  });

  it('stores, reads, and resolves siblings', async () => {
    assert.equal(await run('node', 'built/cart.js'), "[ 'milk' ]\n[ 'eggs', 'milk' ]\n[ 'eggs,milk' ]\n");
  });

  it('makes a bucket type, and writes, queries and follows its keys', async () => {
    const printed = await run('node', 'built/orders.js');
    const drawn = printed.match(/new-[0-9a-f]{32}/)?.[0];
    assert.deepEqual(printed.trimEnd().split('\n'), [
      'user: anybody',
      'members that did not answer: []',
      "type: true true [ 'customer', 'total' ]",
      `inserted: ${drawn}`,
      'replacing a deleted order: precondition',
      "ada has ordered a: { customer: 'ada', total: 15 }",
      "bob has ordered b: { customer: 'bob', total: 20 }",
      `bob has ordered ${drawn}: { customer: 'bob', total: 50 }`,
      "above 15 and below 50: [ 'b', 'c' ] 2",
      `billed: a b c ${drawn}`,
      "groups: [ 'billing' ] deleted: true",
    ]);
  });
});
