// Saves the manual's picture of the web page in the file that the argument names: make generate RUN=picture
import { Cluster } from './cluster.js';
import { launchBrowser, Visitor } from './visitor.js';

/** runTraffic reads and writes at a steady rate, for long enough to fill the plots. */
const runTraffic = (cluster) =>
  cluster.ringctl('bench', '--workload=b', '--keys=500', '--workers=4', '--rate=300', '--warm-up=0s', '--duration=60s', '--keep', '--quiet');

/** save takes the picture from the top of the page to the end of the ring and the plots. */
async function save(page, path) {
  const plots = await page.locator('.card', { has: page.locator('#plots') }).boundingBox();
  const margin = 8;
  const clip = { x: 0, y: 0, width: page.viewportSize().width, height: plots.y + plots.height + margin };
  await page.screenshot({ path, clip });
}

const cluster = new Cluster();
const browser = await launchBrowser();
try {
  await cluster.start({ size: 3 });
  const visitor = new Visitor();
  await visitor.open(browser, cluster.url);
  await runTraffic(cluster);
  await visitor.sees('#health', 'All is well');
  await save(visitor.page, process.argv[2]);
} finally {
  await browser.close();
  await cluster.stop();
}
