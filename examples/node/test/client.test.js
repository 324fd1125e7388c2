import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import grpc from '@grpc/grpc-js';
import { Client } from '../client.js';
import { Connections } from '../connections.js';
import { KV, RingdError } from '../protocol.js';
import { Cluster, eventually } from './cluster.js';

describe('a client of four members with TLS and accounts', () => {
  const cluster = new Cluster();
  const connect = (options) => Client.connect({ ...cluster.options, ...options });
  const read = async (key) => (await client.get('carts', key)).values.map(String).sort();
  let client;

  before(async () => {
    await cluster.start();
    client = await connect();
  });
  after(async () => {
    client?.close();
    await cluster.stop();
  });

  /** Records the attempts of puts, which still reach the members. onAnswer may turn a success into an error. */
  function watchPuts(t, onAnswer) {
    const attempts = [];
    const { call } = Connections.prototype;
    t.mock.method(Connections.prototype, 'call', async function (address, method, request, deadline) {
      const answer = call.call(this, address, method, request, deadline);
      if (method !== KV.Put) return answer;
      const attempt = { address, id: request.requestId, at: performance.now() };
      attempts.push(attempt);
      await answer.catch((error) => (attempt.error = error));
      onAnswer?.(attempts.length);
      return answer;
    });
    return attempts;
  }

  function loseFirstAnswer(count) {
    if (count === 1) throw new RingdError('a member', { code: grpc.status.UNAVAILABLE, details: 'connection lost' });
  }

  it('replaces and deletes only what a context covers', async () => {
    const first = await client.put('carts', 'alice', 'a');
    await client.put('carts', 'alice', 'b');
    const second = await client.put('carts', 'alice', 'c', first);
    assert.deepEqual(await read('alice'), ['b', 'c']);
    await client.delete('carts', 'alice', second);
    await client.delete('carts', 'alice', Buffer.alloc(0));
    await assert.rejects(client.delete('carts', 'alice', undefined), TypeError);
    assert.deepEqual(await read('alice'), ['b']);
  });

  it('merges siblings in cart.js', async () => {
    await client.put('carts', 'bob', '["milk"]');
    await client.put('carts', 'bob', '["eggs"]');
    assert.equal(await cluster.cart('bob', 'tea'), '["eggs","milk","tea"]');
    assert.deepEqual(await read('bob'), ['["eggs","milk","tea"]']);
  });

  it('sends a request to the owner that ringctl names first', async (t) => {
    const attempts = watchPuts(t);
    for (const bucket of ['b', 'größe', 'long'.repeat(50)]) {
      for (const key of ['1', '鍵', 'k'.repeat(300)]) {
        const ring = JSON.parse(await cluster.ringctl('ring', '--key', bucket, key, '-o', 'json'));
        const owners = ring.rows[0].owners.map((index) => ring.members[index].grpc_address);
        assert.deepEqual(client.owners(bucket, key), owners);
        await client.put(bucket, key, 'v');
        const [first] = attempts.splice(0);
        assert.equal(first.address, owners[0]);
        assert.notEqual(first.error?.answered, false);
      }
    }
  });

  it('does not retry a wrong request', async (t) => {
    const attempts = watchPuts(t);
    await assert.rejects(client.put('carts', '', 'v'), { code: grpc.status.INVALID_ARGUMENT, maybeApplied: false });
    assert.equal(attempts.length, 1);
  });

  it('retries with the same id after a lost answer', async (t) => {
    const attempts = watchPuts(t, loseFirstAnswer);
    await client.put('carts', 'carol', 'once');
    assert.equal(attempts[0].id.length, 36); // an idempotency key
    assert.deepEqual(attempts[1].id, attempts[0].id);
    assert.notEqual(attempts[1].address, attempts[0].address);
    assert.deepEqual(await read('carol'), ['once']);
  });

  it('remembers that an earlier attempt may have been applied', async (t) => {
    watchPuts(t, loseFirstAnswer);
    await assert.rejects(client.put('carts', '', 'v'), { code: grpc.status.INVALID_ARGUMENT, maybeApplied: true });
  });

  it('waits as long as an overloaded member asks', async (t) => {
    await cluster.ringctl('bucket-type', 'create', 'slow', '--request-rate=1', '--request-timeout=1m');
    const slow = await connect({ bucketType: 'slow' });
    t.after(() => slow.close());
    const attempts = watchPuts(t);
    await eventually(async () => {
      attempts.length = 0;
      await slow.put('b', 'k', 'v');
      assert.ok(attempts[0].error?.retryAfterMs > 0);
    });
    const roundingMs = 2;
    assert.ok(attempts[1].at - attempts[0].at + roundingMs >= attempts[0].error.retryAfterMs);
  });

  it('reports a wrong password, and sends none without TLS', async () => {
    await assert.rejects(connect({ password: 'wrong' }), { code: grpc.status.UNAUTHENTICATED });
    await assert.rejects(connect({ ca: undefined }), /needs TLS/);
  });

  it('refuses a certificate of another CA or host', async () => {
    await cluster.ringctl('cert', 'ca', '--dir', 'other');
    const ca = readFileSync(join(cluster.dir, 'other', 'ca.crt'));
    await eventually(() => assert.rejects(connect({ ca, timeoutMs: 1500 }), /certificate/));
    await eventually(() => assert.rejects(connect({ seeds: [cluster.members[1].address], timeoutMs: 1500 }), /altnames/));
  });

  it('goes on when the first owner is killed', async (t) => {
    client.close();
    client = await connect();
    const [owner] = client.owners('carts', 'dave');
    await cluster.members.find((member) => member.address === owner).kill();
    const attempts = watchPuts(t);
    await client.put('carts', 'dave', 'b', await client.put('carts', 'dave', 'a'));
    assert.deepEqual(await read('dave'), ['b']);
    assert.equal(attempts.filter(({ address }) => address === owner).length, 1);
  });
});
