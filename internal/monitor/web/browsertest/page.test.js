// The web page in Chromium, against real members. The tests of a suite share a cluster, and build on each other.
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { Cluster, eventually, PASSWORD } from './cluster.js';
import { serveForeignPage } from './foreign.js';
import { serveAlarms } from './proxy.js';
import { launchBrowser, SCREENS, Visitor } from './visitor.js';

const MARKUP = '<img src=x onerror=alert(1)>';

/** setUp gives the present suite a cluster, and a visitor of its page. */
function setUp(options) {
  const cluster = new Cluster();
  const visitor = new Visitor();
  let browser;
  before(async () => {
    browser = await launchBrowser();
    await cluster.start(options);
    await visitor.open(browser, cluster.url);
  });
  afterEach(() => assert.deepEqual(visitor.problems, []));
  after(() => Promise.all([browser?.close(), cluster.stop()]));
  return { cluster, visitor };
}

/** onEachScreen adds a test for a phone and for a desktop. */
function onEachScreen(visitor, name, test) {
  for (const [screen, size] of Object.entries(SCREENS)) {
    it(`${name}, on a ${screen}`, async (t) => {
      t.after(() => visitor.page.setViewportSize(SCREENS.desktop));
      await visitor.page.setViewportSize(size);
      await test(screen);
    });
  }
}

/** checkAdvice waits until the page gives the advice of "ringctl status" for each alarm, and a command matches a pattern. */
const checkAdvice = (cluster, visitor, pattern, ...flags) => eventually(async () => {
  const { stdout } = await cluster.ringctl('status', ...flags);
  const printed = [];
  let name;
  for (const [, label, text] of stdout.matchAll(/^(alarm| {2}to do| {2}next| {2}run) +(.*)$/gm)) {
    if (label === 'alarm') name = text.split(' ')[1];
    else printed.push(`${name}: ${label.trim()}: ${label === '  run' ? text : text.replaceAll('`', '')}`);
  }
  const shown = await visitor.page.locator('#alarms article > dl > dt').evaluateAll((terms) => terms.flatMap((term) => {
    const label = { 'Do first': 'to do', Next: 'next', Run: 'run' }[term.textContent];
    const lines = label === 'run' ? [...term.nextSibling.children] : [term.nextSibling];
    return label ? lines.map((line) => `${term.closest('article').dataset.key.split(' ')[0]}: ${label}: ${line.textContent}`) : [];
  }));
  assert.deepEqual([...new Set(shown)], [...new Set(printed)]);
  assert.match(shown.join('\n'), pattern);
});

function withAnotherSite() {
  const { cluster, visitor } = setUp({ size: 2, partitions: 8 });
  const island = new Cluster();
  after(() => island.stop());

  it('shows a link, and that it is down', async () => {
    await island.start({ size: 1, partitions: 8 });
    await cluster.ringctl('bucket-type', 'create', 'shop');
    await eventually(() => island.ringctl('site', 'link', 'hub', cluster.address, '--as=island', '--bucket-type=shop'));
    await visitor.sees('#sites td', 'shop from island');
    await visitor.sees('#sites .state.well', 'following');
    await island.kill('n1');
    await visitor.sees('#sites .state.warning', 'down');
    assert.equal(await visitor.page.locator('.banner.well').count(), 0);
    assert.equal(JSON.parse((await cluster.ringctl('status', '--output=json')).stdout).health.well, false);
    await visitor.checkLayout('sites');
  });

  it("keeps a link's alarm when a member that watches the link dies", async () => {
    const alarm = '#alarms [data-key^=site_unreachable]';
    await visitor.sees(alarm, 'seen by n1, n2');
    await checkAdvice(cluster, visitor, /run: ringctl site status/);
    await cluster.kill('n2');
    await visitor.sees('#members [data-key=n2]', 'not answering');
    assert.equal(await visitor.page.locator(alarm).count(), 1);
  });
}

function withoutAccounts() {
  const { cluster, visitor } = setUp({ size: 3 });

  it('shows a healthy cluster', async () => {
    await visitor.sees('.banner.well', '3 of 3');
    assert.match(await visitor.page.title(), /well/);
    await visitor.sees('#members [data-key=n1]', cluster.address);
    await visitor.sees('#members [data-key=n1]', /\d MiBof \d+ MiB.*\.\d [kMGT]B free/);
    await visitor.checkLayout('healthy');
  });

  it('shows stored names and values as text', async () => {
    await cluster.ringctl('put', MARKUP, MARKUP, `${MARKUP}\u202e`, '--meta', `by=${MARKUP}`, '--content-type', 'text/html');
    await cluster.ringctl('put', MARKUP, MARKUP, '--file', cluster.file('binary', Buffer.from([0, 255, 16])), '--overwrite=false');
    await visitor.readKey('default', MARKUP, MARKUP);
    await visitor.sees('#key-result h3', `${MARKUP} / ${MARKUP}`);
    await visitor.sees('pre', `${MARKUP}\\xe2\\x80\\xae`);
    await visitor.sees('pre', '00 ff 10');
    await visitor.sees('#key-result', '3 of 3 owners answered');
    await visitor.checkLayout('key');

    await visitor.goTo('events');
    await visitor.sees('#events-list td', `key=${MARKUP}`); // n1 has reported the page's read as slow
    await visitor.checkLayout('events');

    await visitor.goTo('top');
    await eventually(async () => { // only a sample of the requests is counted
      await cluster.ringctl('put', MARKUP, MARKUP, 'again', '--overwrite');
      assert.ok((await visitor.page.locator('#top-lists td[data-label=Key]').allTextContents()).includes(MARKUP));
    });
    await visitor.checkLayout('top');
    assert.equal(await visitor.page.locator('main img').count(), 0);
  });

  it('reads a data type, and a large value only on request', async () => {
    await cluster.ringctl('bucket-type', 'create', 'sets', '--data', 'set');
    await eventually(() => cluster.ringctl('set', 'add', 'carts', 'alice', 'milk', '--bucket-type', 'sets'));
    await visitor.readKey('sets', 'carts', 'alice');
    await visitor.sees('#key-result td', 'milk');
    await visitor.sees('#key-owners', '3 of 3 owners answered, and they agree');

    await cluster.ringctl('put', 'files', 'large', '--file', cluster.file('large', 'word '.repeat(60_000)));
    await visitor.readKey('default', 'files', 'l\\x61rge', { escapes: true });
    await visitor.press('#key-result button');
    await visitor.sees('pre', 'word word');
    assert.equal(await visitor.page.textContent('pre'), 'word '.repeat(60_000));
  });

  const api = (path) => new URL(`/v1/buckets/site/${path}`, cluster.url).href;
  const store = (key, value, type) => cluster.ringctl('put', 'site', key, value, '--content-type', type);

  it('runs no script of a stored value', async (t) => {
    const script = '<script>document.getElementById("state").textContent = "ran"</script>';
    const html = `<p id="state">shown</p>${script}`;
    await store('page', html, 'text/html');
    await store('drawing', `<svg xmlns="http://www.w3.org/2000/svg"><text id="state">shown</text>${script}</svg>`, 'image/svg+xml');
    const tab = await visitor.openTab(t);
    await tab.goto(`http://127.0.0.1:${await serveForeignPage(t, html)}/`);
    assert.equal(await tab.textContent('#state'), 'ran', 'from another server, the script runs');
    for (const key of ['page', 'drawing']) {
      await tab.goto(api(`keys/${key}`));
      assert.equal(await tab.textContent('#state'), 'shown', key);
      assert.equal(await tab.evaluate(() => self.origin), 'null', key);
    }
  });

  it('lets no page of another origin write or read', async (t) => {
    await store('code', 'self.secret = 1', 'text/javascript');
    await store('picture', '<svg xmlns="http://www.w3.org/2000/svg" width="1" height="1"/>', 'image/svg+xml');
    // A browser sends a POST of plain text without asking the server first. The form's field spells the same JSON.
    const batch = '{"items":[{"key":"planted","value":"="}]}';
    const [name, value] = batch.split('=');
    const form = `<form method="post" enctype="text/plain" action="${api('batch/put')}"><input name='${name}' value='${value}'><button>Go</button></form>`;
    const port = await serveForeignPage(t, form);
    const planted = async () => (await fetch(api('keys/planted?r=all'))).status;
    const tab = await visitor.openTab(t);

    for (const host of ['127.0.0.1', 'localhost']) { // the same site as the member, and another one
      await tab.goto(`http://${host}:${port}/`);
      const succeeded = await tab.evaluate(async ([base, body]) => {
        const fetched = (path, options) => fetch(base + path, options).then((answer) => answer.ok, () => false);
        const embedded = (tag, path) => new Promise((resolve) => document.body.append(
          Object.assign(document.createElement(tag), { onload: () => resolve(true), onerror: () => resolve(false), src: base + path })));
        return {
          put: await fetched('keys/planted', { method: 'PUT', body }),
          post: await fetched('batch/put', { method: 'POST', mode: 'no-cors', body }),
          get: await fetched('keys/code'),
          script: await embedded('script', 'keys/code'),
          image: await embedded('img', 'keys/picture'),
        };
      }, [api(''), batch]);
      assert.deepEqual(succeeded, { put: false, post: false, get: false, script: false, image: false }, host);
      const [answer] = await Promise.all([tab.waitForResponse(api('batch/put')), tab.click('button')]);
      assert.equal(answer.status(), 403, host);
      await tab.waitForURL(api('batch/put'));
      assert.equal(await planted(), 404, host);
    }

    await fetch(api('batch/put'), { method: 'POST', body: batch });
    assert.equal(await planted(), 200, 'from a program, the same request writes');
  });

  it('works by keyboard', async () => {
    const { page } = visitor;
    await visitor.goTo('top');
    await Promise.all([page.waitForRequest((r) => r.postData()?.includes('BYTES')), visitor.press('#top-order', 'ArrowDown')]);
    await visitor.goTo('events');
    await Promise.all([page.waitForRequest((r) => r.postData()?.includes('WARNING')), visitor.press('#events-level', 'ArrowDown')]);
    await visitor.goTo('runbook');
    await visitor.press('#runbook-entries summary');
    await visitor.sees('.runbook', 'Cleared');
    await visitor.checkLayout('runbook');

    await visitor.goTo('overview');
    await visitor.press('#ring-colour', 'ArrowDown');
    await visitor.press('#ring-legend [value=zone-2]');
    await visitor.sees('[aria-pressed=true]', 'zone-2');
    await visitor.press('#ring-colour', 'ArrowUp');
    await visitor.press('#ring-partition', 'ArrowUp');
    await visitor.sees('#ring-owners', 'Partition 1');

    await visitor.press('#pause');
    await visitor.sees('#health', 'Paused');
    await visitor.press('#pause');
    await visitor.sees('#health', '3 of 3');
  });

  it('shows a move', async () => {
    // The first 32 MiB pass at once, whatever the rate.
    await cluster.ringctl('bench', '--keys=480', '--value-size=100000', '--workers=4', '--workload=c', '--count=100', '--warm-up=0s', '--keep');
    await cluster.ringctl('settings', 'set', 'transfer_rate', '64KiB');
    await cluster.add('n4', '--zone=zone-3');
    await eventually(() => cluster.ringctl('replace', 'n3', 'n4'));
    await visitor.sees('#health', 'Staged');
    await eventually(() => cluster.ringctl('commit', '--yes'));
    await visitor.sees('#moves', 'n3 → n4');
    await visitor.sees('#ring-legend', /moving: [1-9]/);
    await visitor.checkLayout('move');
  });

  it('shows a killed member, and keeps the runbook entry open', async () => {
    await cluster.kill('n2');
    await visitor.sees('#members [data-key=n2]', 'not answering');
    await visitor.sees('#ring-legend', 'copy missing: 64');
    await visitor.sees('#ring-legend', 'hints: at least');
    await visitor.sees('.figures', /Reads\s*at least.*Writes\s*at least.*Data\s*\d/s); // n2's last report counts
    await visitor.page.reload();
    await visitor.sees('.figures', /Data\s*at least/);
    const alarm = '#alarms [data-key="member_unreachable n2"]';
    await checkAdvice(cluster, visitor, /next: .*n2.*\n.*run: ringctl (replace-disk|remove) n2/);
    await visitor.press(`${alarm} summary`);
    const age = visitor.page.locator(`${alarm} .heading .muted`);
    const earlier = await age.textContent();
    await eventually(async () => assert.notEqual(await age.textContent(), earlier));
    await visitor.sees(`${alarm} details[open] summary:focus`, 'Runbook');
    await visitor.checkLayout('killed');

    await visitor.press('#theme');
    assert.equal(await visitor.page.evaluate(() => getComputedStyle(document.body).colorScheme), 'dark');
    await visitor.checkLayout('killed-dark');
  });

  it('says when its own member stops answering', async (t) => {
    await cluster.kill('n1');
    await visitor.sees('#health', 'No answer from n1');
    assert.match(await visitor.page.title(), /No answer/);
    await visitor.checkLayout('no-answer');
    const tab = await visitor.openTab(t);
    await tab.goto(await visitor.page.getAttribute('#health a:text-is("n3")', 'href'));
    await tab.locator('.figures', { hasText: /Seen from\s*n3/ }).waitFor();
  });
}

function withData() {
  const { cluster, visitor } = setUp({ size: 1, redis: true, backups: true });
  const seesKeys = (want) => eventually(async () => assert.deepEqual(await visitor.page.locator('#data-keys .choice').allTextContents(), want));
  const numbered = (prefix, from, to) => Array.from({ length: to - from }, (_, i) => prefix + `${from + i}`.padStart(2, '0'));
  const next = (list) => visitor.press(`#data-${list} .pages button:nth-child(2)`);
  const put = (type, bucket, items) => eventually(async () => {
    const url = new URL(`/v1/types/${type}/buckets/${bucket}/batch/put`, cluster.url);
    const { results } = await (await fetch(url, { method: 'POST', body: JSON.stringify({ items }) })).json();
    assert.deepEqual(results.filter(({ error }) => error), []);
  });
  const fill = (type, bucket, keys) => put(type, bucket, keys.map((key) => ({ key, value: `of ${key}` })));

  it('lists buckets with their sizes, and keys in pages', async () => {
    await cluster.ringctl('bucket-type', 'create', 'history', '--separator', '/');
    await fill('history', 'orders', [...numbered('ann/', 0, 55), ...numbered('bob/', 0, 55)]);
    await visitor.browse('history');
    await visitor.sees('#data-buckets td', /^110 keys, 990 B$/);
    await visitor.choose('buckets', 'orders');
    await seesKeys(numbered('ann/', 0, 50));
    await visitor.find({ prefix: 'bob/' });
    await seesKeys(numbered('bob/', 0, 50));
    await next('keys');
    await seesKeys(numbered('bob/', 50, 55));
    await visitor.sees('#data-keys [aria-disabled]:focus', 'Next');
    await visitor.press('#data-keys .pages button');
    await visitor.choose('keys', 'bob/01');
    await visitor.sees('#data-value pre', 'of bob/01');
    await visitor.checkLayout('data');
    await visitor.find({ prefix: 'carl' });
    await visitor.sees('#data-keys', 'No key matches');
  });

  it('does not take empty pages for the end, and searches until it is stopped', async () => {
    const empty = { json: { items: [], cursor: 'more' } }; // a member answers so among many deleted keys
    await visitor.page.route('**/range?*', (route) => route.fulfill(empty));
    await visitor.find({ prefix: '' });
    await visitor.sees('#data-keys', /Searching… ([2-9]\d|\d{3,}) requests/);
    await visitor.press('#data-keys button:text-is("Stop")');
    await visitor.sees('#data-keys button:focus', 'Search on');
    await visitor.page.keyboard.press('Enter');
    await visitor.sees('#data-keys button:focus', 'Stop');
    await visitor.visit('runbook');
    await eventually(async () => assert.deepEqual(await visitor.texts('#data-keys button'), ['Previous', 'Search on']));
    await visitor.page.unrouteAll();
  });

  it('shows busy collections', async () => {
    await visitor.goTo('top');
    await fill('history', 'orders', numbered('ann/', 0, 25));
    await visitor.sees('td[data-label=Collection]', /^ann\/$/);
  });

  it('browses names of any bytes, and shows them as text', async () => {
    await cluster.ringctl('bucket-type', 'create', 'odd');
    await put('odd', `${encodeURIComponent(`${MARKUP}/?#%`)}%ff`, [{ key: MARKUP, value: MARKUP }, { key_b64: btoa('\xff+&'), value: 'binary' }]);
    await cluster.ringctl('put', '..', 'k', 'v', '--bucket-type', 'odd');
    await visitor.browse('odd');
    await visitor.sees('#data-buckets [role=alert]', 'the name ".."');
    await visitor.choose('buckets', `${MARKUP}/?#%\\xff`);
    await visitor.choose('keys', MARKUP);
    await visitor.sees('#data-value pre', MARKUP);
    assert.equal(await visitor.page.locator('main img').count(), 0);
    await visitor.checkLayout('data-names');
    await visitor.press('#data-search [name=escapes]', 'ArrowDown');
    await visitor.find({ prefix: '\\xff+&' });
    await seesKeys(['\\xff+&']);
    await visitor.choose('keys', '\\xff+&');
    await visitor.press('#data-value .heading a');
    await visitor.page.reload();
    await visitor.isAt('#key-copies');
    await visitor.press('#key-form button'); // the form has to spell the same bytes
    await visitor.sees('#key-content pre', 'binary');
    assert.equal(await visitor.page.inputValue('[name=key]'), '\\xff+&');
  });

  it('finds a name as it was typed', async () => {
    const [bucket, key] = ['D:\\x86', 'C:\\x64 é+%41'];
    await cluster.ringctl('put', bucket, key, 'as typed');
    await cluster.ringctl('put', bucket, 'C:d', 'with an escape');
    await visitor.readKey('default', bucket, key);
    await visitor.sees('#key-content pre', 'as typed');
    await visitor.page.reload();
    await visitor.sees('#key-content pre', 'as typed');
    assert.equal(await visitor.page.inputValue('[name=key]'), key);
    await visitor.visit('data', { buckets: bucket });
    await visitor.choose('buckets', bucket);
    await visitor.find({ prefix: 'C:\\x64' });
    await seesKeys([key]);
  });

  it('pages through buckets, and says which size is an estimate', async () => {
    await cluster.ringctl('bucket-type', 'create', 'many');
    await Promise.all(numbered('b', 0, 50).map((bucket) => fill('many', bucket, ['k'])));
    // A member counts exactly if its first partition suggests fewer than 10,000 keys, so stay well above that.
    for (const prefix of numbered('', 0, 16)) await fill('many', 'large', numbered(prefix, 0, 1000));
    await visitor.browse('many');
    await next('buckets');
    await visitor.sees('#data-buckets tr', /large1\d,\d{3} keys, .* \(estimated\)/);
  });

  it('finds keys by an index', async () => {
    await cluster.ringctl('bucket-type', 'create', 'people', '--index', 'age', '--index', 'city');
    await put('people', 'staff', numbered('p', 0, 60).map((key, age) => ({ key, value: JSON.stringify({ age, city: age < 5 ? 'Berlin' : MARKUP }) })));
    await visitor.browse('people');
    await visitor.choose('buckets', 'staff');
    await visitor.page.selectOption('[name=index]', 'city');
    await visitor.find({ equal: MARKUP });
    await seesKeys(numbered('p', 5, 55));
    await next('keys');
    await seesKeys(numbered('p', 55, 60));
    await visitor.sees('td[data-label=Term]', MARKUP);

    await visitor.page.selectOption('[name=index]', 'age');
    await visitor.page.selectOption('[name=match]', 'range');
    await visitor.find({ from: '58' });
    await seesKeys(['p58', 'p59']);
    await visitor.find({ from: '9', to: '11' });
    await seesKeys(['p09', 'p10', 'p11']);
    await visitor.checkLayout('data-query');
    await visitor.page.reload();
    await seesKeys(['p09', 'p10', 'p11']);
    assert.equal(await visitor.page.inputValue('[name=to]'), '11');
  });

  const TIME = /\d{4}-\d\d-\d\d \d\d:\d\d:\d\d CES?T/;
  const seesTexts = (selector, want) => eventually(async () => assert.deepEqual(await visitor.texts(selector), want));
  const nextEntries = () => visitor.page.click('#key-content .pages button:nth-child(2)');
  const TEXT = 'C:\\dir\r\n👩\u200d👩\u200d👧 می\u200cخواهم ❤\ufe0f  ';

  it('takes the data of an application', async () => {
    await eventually(() => cluster.redis(['SET', 'greeting', 'hello world']));
    await cluster.redis(
      ['SET', 'session', TEXT, 'EXAT', 4102444800], ['SET', 'gone', 1], ['DEL', 'gone'], ['SET', 'a*b', 1], ['SET', 'aab', 1],
      ['HSET', '{user}:profile', 'name', MARKUP], ['SADD', '{user}:tags', 'red'], ['ZADD', '{user}:scores', 1.5, 'ann'],
      ['RPUSH', 'queue', ...numbered('job', 0, 60)], ...numbered('', 1, 53).map((id) => ['XADD', 'log', `${id}-0`, 'n', id]),
      ['SELECT', 1], ['SET', 'long', 'x'.repeat(600_000)]);
    await cluster.ringctl('bucket-type', 'create', 'sets', '--data=set', '--ttl=24h');
    await cluster.ringctl('bucket-type', 'create', 'maps', '--data=map', '--ttl=24h');
    await cluster.ringctl('bucket-type', 'create', 'counters', '--data=counter', '--ttl=24h');
    await cluster.ringctl('set', 'add', 'b', 'k', ...numbered('e', 100, 320), '--bucket-type=sets');
    await cluster.ringctl('set', 'remove', 'b', 'k', 'e100', '--bucket-type=sets');
    await cluster.ringctl('map', 'update', 'b', 'k', 'path:assign=C:\\dir', '--bucket-type=maps');
    await cluster.ringctl('counter', 'increment', 'b', 'k', '7', '--bucket-type=counters');
    await cluster.ringctl('put', 'texts', '\\\\host\\dir ', TEXT);
    assert.match((await cluster.ringctl('inspect', 'b', 'k', '--bucket-type=sets')).stdout, /n1\W+219 entries\W+\d+\W+[\da-f]+\W+\d{4}-/);
    assert.match((await cluster.ringctl('inspect', 'b', 'k', '--bucket-type=maps')).stdout, /n1\W+1 entry /);
  });

  onEachScreen(visitor, "shows Redis' keys", async (screen) => {
    await visitor.visit('data', { type: 'redis' });
    await visitor.sees('#data-buckets tr', /^09 keys$/);
    await visitor.choose('buckets', '0');
    await seesKeys(['a*b', 'aab', 'greeting', 'log', 'queue', 'session', '{user}:profile', '{user}:scores', '{user}:tags']);
    await visitor.find({ prefix: 'a*' });
    await seesKeys(['a*b']);
    await visitor.find({ prefix: '{user}:p' });
    await visitor.choose('keys', '{user}:profile');
    await seesTexts('#data-value td', ['name', MARKUP]);
    if (screen === 'phone') await visitor.checkLayout('redis');
    await visitor.press('#data-value .heading a');
    await visitor.sees('#key-owners td[data-label=Siblings]', / B$/);

    const read = (key, bucket = '0') => visitor.visit('key', { type: 'redis', bucket, key });
    await visitor.readKey('redis', '0', 'greeting');
    await seesTexts('#key-content dd, #key-content pre', ['string', 'never', '11 B', 'hello world']);
    await read('session');
    await seesTexts('#key-content dd', ['string', '2100-01-01 01:00:00 CET', '53 B']);
    await read('{user}:tags');
    await seesTexts('#key-content td', ['red']);
    await read('{user}:scores');
    await seesTexts('#key-content td', ['ann', '1.5']);
    await read('queue');
    await seesTexts('td[data-label=Element]:visible', numbered('job', 0, 50));
    await nextEntries();
    await seesTexts('td[data-label=Element]:visible', numbered('job', 50, 60));
    await read('log');
    await visitor.sees('td[data-label=ID]', '50-0');
    await nextEntries();
    await seesTexts('td[data-label=ID]', ['51-0', '52-0']);
    if (screen === 'phone') await visitor.checkLayout('redis-stream');
    await read('gone');
    await visitor.sees('#key-content', 'Not found');
    await read('long', '1');
    await visitor.press('#key-content button');
    await visitor.sees('#key-content summary', 'Part 2 of 2');
    assert.equal((await visitor.texts('#key-content pre')).join(''), 'x'.repeat(600_000));
  });

  it('reads fewer entries of a collection if a page of them is too large for one answer', async () => {
    const large = 'x'.repeat(400_000);
    for (const id of numbered('', 1, 51)) await cluster.redis(['SELECT', 2], ['RPUSH', 'list', id + large], ['XADD', 'stream', `${id}-0`, 'f', large]);
    for (const [key, column, last] of [['list', 'Index', '9'], ['stream', 'ID', '10-0']]) {
      await visitor.visit('key', { type: 'redis', bucket: '2', key });
      await visitor.sees('#key-content .pages', /Search on1 to 5$/);
      await nextEntries();
      await visitor.sees('#key-content .pages', /Search on1 to 10$/);
      assert.equal((await visitor.texts(`td[data-label=${column}]`)).at(-1), last);
    }
  });

  it("tells the members' own records from data, and shows odd values", async () => {
    await cluster.redis(['SCRIPT', 'LOAD', 'return 1'], ['SELECT', 2], ['EVAL', "redis.call('SET', KEYS[1], 'Gr\\252\\223e', 'PXAT', '9000000000000000')", 1, 'odd']);
    await cluster.ringctl('bucket-type', 'create', 'visitors', '--data=hll');
    await visitor.visit('key', { type: 'redis', bucket: '2', key: 'odd' });
    await seesTexts('#key-content dd, #key-content pre', ['string', '9000000000000000 ms after 1970', '5 B', 'Gr\\xfc\\xdfe']);
    await visitor.sees('#key-owners', 'further records, which it does not compare');
    await visitor.visit('data', { type: 'redis' });
    await seesTexts('#data-buckets .choice', ['0', '1', '2']);
    await visitor.sees('#data-types [data-key=redis-pages]', 'internal');
    await visitor.sees('#data-types [data-key=visitors] td', /^hll$/);
  });

  it("names Redis' busiest keys as their application does", async () => {
    await cluster.ringctl('put', 'lookalike', 'cd4bed7f:greeting', 'no key of Redis');
    await visitor.goTo('top');
    await visitor.page.selectOption('#top-order', 'REQUESTS');
    await eventually(async () => { // only a sample of the requests is counted
      await cluster.redis(['GET', 'greeting'], ['HGET', '{user}:profile', 'name']);
      await fetch(new URL('/v1/buckets/lookalike/keys/cd4bed7f:greeting', cluster.url));
      const names = await visitor.texts('#top-lists td[data-label=Key]');
      assert.ok(['greeting', 'user', 'cd4bed7f:greeting'].every((name) => names.includes(name)), names.join());
    });
    await visitor.sees('#top-lists p', 'hash tag');
    await visitor.page.locator('#top-lists a[href="#data?type=redis&bucket=0"]').first().waitFor();
    await visitor.page.click('#top-lists a:has-text("cd4bed7f:greeting")');
    await visitor.sees('#key-content pre', 'no key of Redis');
  });

  onEachScreen(visitor, 'shows data types, and text as it was written', async (screen) => {
    await visitor.visit('key', { type: 'sets', bucket: 'b', key: 'k' });
    await visitor.sees('#key-content td[data-label=Expires]', TIME);
    await visitor.sees('#key-owners td[data-label=Entries]', /^219$/);
    for (const last of ['e200', 'e250', 'e300', 'e319']) {
      await nextEntries();
      await visitor.sees('#key-content td', last);
    }
    if (screen === 'phone') await visitor.checkLayout('set');
    for (const [type, value] of [['maps', /^C:\\dir$/], ['counters', /^7$/]]) {
      await visitor.visit('key', { type, bucket: 'b', key: 'k' });
      await visitor.sees('#key-content td[data-label=Value]', value);
      await visitor.sees('#key-content td[data-label=Expires]', TIME);
      await visitor.sees('#key-owners', '1 of 1 owners answered');
    }
    await visitor.visit('key', { type: 'counters', bucket: 'b', key: 'never' });
    await visitor.sees('#key-content', 'Not found');

    await visitor.readKey('default', 'texts', '\\\\host\\dir ');
    await seesTexts('#key-content h3, #key-content pre', ['texts / \\\\host\\dir ', TEXT]);
    assert.deepEqual(await visitor.texts('#key-content .spaces'), [' ', '  ']);
    if (screen === 'phone') await visitor.checkLayout('text');
  });

  onEachScreen(visitor, 'gives each place an address, and moves to what was opened', async () => {
    const { page } = visitor;
    await visitor.browse('many');
    await visitor.isAt('#data-type');
    await visitor.type('[name=buckets]', 'ARG');
    await page.keyboard.press('Enter');
    await seesTexts('#data-buckets .choice', ['large']);
    await visitor.choose('buckets', 'large');
    await visitor.isAt('#data-bucket');
    await visitor.find({ prefix: '07' });
    await visitor.sees('#data-keys', '1 to 50');
    await visitor.choose('keys', '0701');
    await visitor.isAt('#data-value');
    await page.reload();
    await visitor.sees('#data-value pre', 'of 0701');
    await visitor.isAt('#data-value');

    await visitor.press('#data-value .heading a');
    await visitor.isAt('#key-copies');
    const partition = await page.textContent('#key-owners a');
    await visitor.press('#key-owners a');
    await visitor.isAt('#ring-owners');
    await page.reload();
    await visitor.sees('#ring-owners th', new RegExp(`^${partition}$`));
    await visitor.isAt('#ring-owners');

    await page.goBack();
    await visitor.sees('#key-content pre', 'of 0701');
    await page.goBack();
    await visitor.sees('#data-value pre', 'of 0701');
    await page.locator('#data-keys [aria-current]').waitFor({ state: 'attached' });
    await page.goBack();
    await visitor.isAt('#data-keys a[href$="key=0701"]');
    assert.equal(await page.inputValue('[name=prefix]'), '07');

    await visitor.visit('overview', { partition: 999 });
    await visitor.sees('#ring-owners', /^There is no partition 999: use 0 to 63.$/);
  });

  onEachScreen(visitor, "moves to a key's owners, and back to the key's page of the listing", async () => {
    await visitor.visit('key', { type: 'sets', bucket: 'b', key: 'k' });
    await visitor.isAt('#key-result');
    await visitor.visit('data', { type: 'sets', bucket: 'b', key: 'k' });
    await visitor.sees('#data-value td', 'e150');
    await visitor.press('#data-value .heading a');
    await visitor.sees('#key-content td', 'e150');
    await visitor.isAt('#key-copies');

    await visitor.visit('data', { type: 'history', bucket: 'orders' });
    await visitor.sees('#data-keys', '1 to 50');
    await next('keys');
    await visitor.choose('keys', 'ann/52');
    await visitor.press('#data-value .heading a');
    await visitor.isAt('#key-copies');
    await visitor.page.goBack();
    await visitor.sees('#data-value pre', 'of ann/52');
    await visitor.page.goBack();
    await visitor.isAt('#data-keys a[href$="key=ann%2f52"]');
  });

  it('replaces a heading that is selected', async () => {
    await visitor.visit('data', { type: 'many', bucket: 'b00' });
    await visitor.sees('#data-bucket-name', 'b00');
    await visitor.page.locator('#data-bucket-name').selectText();
    await visitor.visit('data', { type: 'many', bucket: 'b01' });
    await visitor.sees('#data-bucket-name', 'b01');
  });

  it('asks for little more than a page of a large bucket', async (t) => {
    const names = (prefix) => numbered(prefix, 0, 1000).flatMap((key) => [key, 'v']);
    await cluster.redis(['SELECT', 16], ...numbered('', 0, 11).map((prefix) => ['MSET', ...names(`${prefix}-`)]));
    await eventually(async () => assert.ok((await (await fetch(new URL('rpc/redis-key-counts', cluster.url))).json())[16] > 10_000));
    const asked = [];
    const note = (request) => {
      const { database, transactions } = request.postDataJSON() ?? {};
      if (database === '16') asked.push(transactions[0].commands[0].arguments.map((word) => atob(word)).join(' '));
      if (request.url().includes('/large/range')) asked.push(new URL(request.url()).search);
    };
    await visitor.goTo('runbook');
    visitor.page.on('request', note);
    t.after(() => visitor.page.off('request', note));
    await visitor.visit('data', { type: 'many', bucket: 'large' });
    await visitor.sees('#data-keys', '1 to 50');
    await visitor.visit('data', { type: 'redis', bucket: '16' });
    await visitor.sees('#data-buckets tr', /^161\d,\d{3} keys \(estimated\)$/);
    await visitor.sees('#data-keys', '1 to 50');
    assert.deepEqual(asked, ['?limit=50', 'SCAN 0 MATCH * COUNT 50']);
  });

  it("names a quota's bucket, and stops saying that it refuses writes", async () => {
    await visitor.goTo('overview');
    await cluster.ringctl('bucket-type', 'update', 'history', '--bytes-max=100');
    await checkAdvice(cluster, visitor, /run: ringctl bucket-type update history --bytes-max/);
    await cluster.ringctl('bucket-type', 'update', 'history', '--bucket=orders', '--bytes-max=100');
    await visitor.sees('#alarms dd', /writes are refused.*bucket "orders"/);
    await visitor.checkLayout('quota');
    await cluster.ringctl('bucket-type', 'update', 'history', '--bytes-max=1GB');
    await cluster.ringctl('bucket-type', 'update', 'history', '--bucket=orders', '--bytes-max=1GB');
    // The alarm may have cleared before a busy browser has asked.
    await visitor.page.locator('#alarms [data-key^=quota_low] > dl').waitFor({ state: 'detached' });
    assert.doesNotMatch(await visitor.page.innerText('main'), /writes are refused/);
  });

  it('shows the last backup as ringctl does', async () => {
    await cluster.ringctl('settings', 'set', 'backup_every', '6h');
    await eventually(async () => {
      const [, number, rest] = (await cluster.ringctl('status')).stdout.match(/^backup +(number .*) began .* ago(, to .*; one every 6 h)$/m);
      const shown = await visitor.page.textContent('#health');
      assert.ok(shown.includes(`Backup ${number} began`) && shown.includes(rest), shown);
    });
    await visitor.checkLayout('backup');
  });

  it('shows the values of a plot under the pointer', async () => {
    const { page } = visitor;
    await visitor.goTo('overview');
    const plot = page.locator('figure', { hasText: 'Memory' });
    await plot.waitFor();
    await plot.hover({ position: { x: (await plot.boundingBox()).width - 5, y: 50 } });
    await visitor.sees('[role=tooltip]', /n1[\d.,]+ MiB/);
    await page.hover('h1');
    await page.getByRole('tooltip').waitFor({ state: 'detached' });
  });
}

function inTrouble() {
  const { cluster, visitor } = setUp({ size: 2, partitions: 8 });

  it('shows the warnings of other members, as ringctl does', async () => {
    await cluster.ringctl('settings', 'set', 'disk_reserve_bytes', '1000TB');
    const withoutFreeSpace = (warning) => warning.replace(/\d+ MiB are free/, '');
    await eventually(async () => {
      const { warnings } = JSON.parse((await cluster.ringctl('status', '--output=json')).stdout);
      assert.match(warnings.join('\n'), /^n2 says: the disk of member n2 is full/m);
      assert.deepEqual((await visitor.texts('#health li')).map(withoutFreeSpace), warnings.map(withoutFreeSpace));
    });
  });

  it("gives ringctl's advice for the alarm of each rule", async (t) => {
    const options = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{}' };
    const { entries } = await (await fetch(new URL('rpc/ringd.v1.Monitor/Runbook', cluster.url), options)).json();
    const awkward = ['', 'two words', "it's", '$HOME', 'é', MARKUP, 'a`b`c', 'a\\b', '--to=a,b+c@d%e:f/g_h.i'];
    // Each rule's alarm is raised for more members than the page lists unfolded, with other advice for each.
    const alarms = entries.flatMap(({ name, action, steps }) => ['n1', 'n2', 'n3', 'n4', 'n5'].map((member, i) => {
      const commands = steps.flatMap(({ text }) => [...text.matchAll(/`ringctl (.*?)`/g)].map(([, words]) => words.split(' ')));
      return { name, member, action, next: { condition: steps[i]?.text ?? '', commands: [...commands, [member, ...awkward]] } };
    }));
    const viaProxy = `--addr=${await serveAlarms(t, cluster.address, alarms)}`;
    const { health } = JSON.parse((await cluster.ringctl('status', '--output=json', viaProxy)).stdout);
    assert.equal(health.alarms.length, alarms.length);
    await visitor.page.route('**/Overview', (route) => route.fulfill({ json: { health: { summary: health.summary, alarms: health.alarms } } }));
    t.after(() => visitor.page.unrouteAll());
    await checkAdvice(cluster, visitor, new RegExp(`^${entries.at(-1).name}: run: ringctl n5 ''`, 'm'), viaProxy);
  });
}

function withAccounts() {
  const { cluster, visitor } = setUp({ size: 1, secure: true });

  it('asks for a login', async () => {
    await visitor.logIn('admin', 'a wrong password');
    await visitor.sees('#login-problem', /./);
    await visitor.checkLayout('login');
    await visitor.logIn('admin', PASSWORD);
    await visitor.sees('#health', '1 of 1');
    assert.deepEqual(await visitor.page.context().storageState(), { cookies: [], origins: [] });
    await visitor.press('#logout');
    await visitor.sees('#login', 'Log in');
  });

  it('says what a user may not see, and asks only once', async () => {
    await cluster.ringctl('user', 'create', 'reader', '--role', 'readonly', '--new-password-file', 'password');
    let calls = 0;
    visitor.page.on('request', (request) => (calls += request.url().endsWith('/Top')));
    await visitor.logIn('reader', PASSWORD);
    await visitor.goTo('top');
    await visitor.sees('#top-lists [role=alert]', 'administer');
    await visitor.page.waitForResponse('**/Overview');
    await visitor.page.waitForRequest('**/Overview');
    assert.equal(calls, 1);
  });

  it('browses only what the grants allow, and says why not more', async () => {
    await cluster.ringctl('bucket-type', 'create', 'closed');
    await cluster.ringctl('user', 'create', 'lister', '--new-password-file', 'password');
    await cluster.ringctl('grant', '--action', 'list', '--bucket', 'carts', '--to', 'lister');
    for (const bucket of ['carts', 'payroll']) await cluster.ringctl('put', bucket, 'alice', 'secret');
    await visitor.page.reload();
    await visitor.logIn('lister', PASSWORD);
    await visitor.goTo('data');
    await visitor.sees('#data-buckets tbody', /^carts1 key$/);
    await visitor.choose('buckets', 'carts');
    await visitor.choose('keys', 'alice');
    await visitor.sees('#data-value [role=alert]', /lister.*read/);
    await visitor.choose('types', 'closed');
    await visitor.sees('#data-buckets [role=alert]', /lister.*list/);
    await visitor.checkLayout('data-denied');
  });

  it('logs in at the address of a key, and calls the HTTP API only then', async (t) => {
    const anonymous = [];
    const note = (request) => {
      if (request.url().includes('/v1/') && !request.headers().authorization) anonymous.push(request.url());
    };
    await visitor.visit('data', { bucket: 'carts', key: 'alice' });
    await visitor.sees('#data-keys', 'alice');
    visitor.page.on('request', note);
    t.after(() => visitor.page.off('request', note));
    await visitor.page.reload();
    await visitor.logIn('admin', PASSWORD);
    await visitor.sees('#data-value pre', 'secret');
    assert.deepEqual(anonymous, []);
  });
}

describe('the page', { concurrency: true }, () => {
  describe('without accounts', { concurrency: 1 }, withoutAccounts);
  describe('with data', { concurrency: 1 }, withData);
  describe('in trouble', { concurrency: 1 }, inTrouble);
  describe('with accounts', { concurrency: 1 }, withAccounts);
  describe('with another site', { concurrency: 1 }, withAnotherSite);
});
