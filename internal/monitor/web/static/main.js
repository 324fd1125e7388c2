// Starts the page, shows the view that the address names, and keeps it up to date.
import { showAlarms } from './alarms.js';
import { Cluster } from './cluster.js';
import { showDataView, startDataView } from './data.js';
import { byId } from './dom.js';
import { refreshEvents } from './events.js';
import { showHealth } from './health.js';
import { startKeyView } from './key.js';
import { needsLogin, startLogin } from './login.js';
import { showMembers } from './members.js';
import { showMoves } from './moves.js';
import { showPlots, startPlots } from './plots.js';
import { Poller } from './poller.js';
import { RingView } from './ring.js';
import { loadRunbook } from './runbook.js';
import { showSites } from './sites.js';
import { startTheme } from './theme.js';
import { refreshTop } from './top.js';

const cluster = new Cluster();
const ring = new RingView(cluster);
const poller = new Poller(refresh);
const live = { paused: false, error: null };

// The function that updates each view. It runs only while its view is shown.
const VIEWS = { overview: showOverview, top: refreshTop, events: refreshEvents, data: showDataView, key() {}, runbook() {} };
let view;
let viewChanged = false; // a person's choice takes effect even while the page is paused

async function refresh() {
  if (needsLogin()) return;
  if (!live.paused) await refreshCluster();
  if (needsLogin() || (live.paused && !viewChanged)) return;
  viewChanged = false;
  await VIEWS[view]();
}

async function refreshCluster() {
  try {
    await cluster.refresh();
    await loadRunbook();
    live.error = null;
  } catch (error) {
    live.error = error;
  }
  if (!needsLogin()) showHealth(cluster, live);
}

function showOverview() {
  if (!cluster.status) return;
  showAlarms(cluster);
  ring.show();
  showPlots(cluster);
  showMoves(cluster);
  showSites(cluster);
  showMembers(cluster);
}

function changeView() {
  const name = location.hash.slice(1);
  view = Object.hasOwn(VIEWS, name) ? name : 'overview';
  for (const section of document.querySelectorAll('[data-view]')) section.hidden = section.dataset.view !== view;
  for (const link of document.querySelectorAll('nav a')) link.ariaCurrent = link.hash === `#${view}` ? 'page' : null;
  viewChanged = true;
  poller.now();
}

function togglePause() {
  live.paused = !live.paused;
  byId('pause').textContent = live.paused ? 'Resume' : 'Pause';
  if (live.paused) showHealth(cluster, live);
  else poller.now();
}

startTheme();
startPlots();
startDataView();
startKeyView();
startLogin(() => poller.now());
byId('pause').addEventListener('click', togglePause);
byId('members-sought').addEventListener('input', () => showMembers(cluster));
byId('top-order').addEventListener('change', changeView);
byId('events-level').addEventListener('change', changeView);
document.addEventListener('visibilitychange', () => {
  if (document.hidden && !needsLogin()) showHealth(cluster, live); // a hidden tab must not keep "All is well" as its title
});
addEventListener('hashchange', changeView);
showHealth(cluster, live);
changeView();
