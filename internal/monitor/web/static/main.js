// Starts the page, shows the view that the address names, and keeps it up to date.
import { go, here } from './address.js';
import { showAlarms } from './alarms.js';
import { Cluster } from './cluster.js';
import { leaveDataView, openDataView, startDataView } from './data.js';
import { all, byId, closest } from './dom.js';
import { refreshEvents } from './events.js';
import { showHealth } from './health.js';
import { openKeyView, startKeyView } from './key.js';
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

// A view's open shows the place that an address names. Its refresh runs again and again while the view is shown.
const VIEWS = {
  overview: { open: openOverview, refresh: showOverview },
  top: { refresh: refreshTop },
  events: { refresh: refreshEvents },
  data: { open: openDataView, leave: leaveDataView },
  key: { open: openKeyView },
  runbook: {},
};
let view;
let viewChanged = false; // a person's choice takes effect even while the page is paused

async function refresh() {
  if (needsLogin()) return;
  if (!live.paused) await refreshCluster();
  if (needsLogin() || (live.paused && !viewChanged)) return;
  viewChanged = false;
  await VIEWS[view].refresh?.();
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

function openOverview(place) {
  ring.open(place);
  showOverview();
}

function showOverview() {
  if (!cluster.status) return;
  showAlarms(cluster);
  showPlots(cluster);
  showMoves(cluster);
  showSites(cluster);
  showMembers(cluster);
  ring.show(); // last, because it may scroll
}

function openAddress() {
  const place = here();
  const earlier = view;
  view = Object.hasOwn(VIEWS, place.view) ? place.view : 'overview';
  for (const section of all('[data-view]')) section.hidden = section.dataset.view !== view;
  for (const link of all('nav a')) link.ariaCurrent = link.getAttribute('href') === `#${view}` ? 'page' : null;
  if (view !== earlier) {
    VIEWS[earlier]?.leave?.();
    scrollTo(0, 0);
  }
  if (!needsLogin()) VIEWS[view].open?.(place, { isNewView: view !== earlier });
  if (view !== earlier) refreshView();
}

function refreshView() {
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
startLogin(() => {
  view = undefined; // nothing of it could be read before
  openAddress();
});
byId('pause').addEventListener('click', togglePause);
byId('members-sought').addEventListener('input', () => showMembers(cluster));
byId('top-order').addEventListener('change', refreshView);
byId('events-level').addEventListener('change', refreshView);
document.addEventListener('visibilitychange', () => {
  if (document.hidden && !needsLogin()) showHealth(cluster, live); // a hidden tab must not keep "All is well" as its title
});
document.addEventListener('click', (event) => {
  if (closest(event, 'a')?.getAttribute('href') === location.hash) go(here()); // the browser does nothing for such a link
});
history.scrollRestoration = 'manual'; // each view scrolls to what its address names
addEventListener('hashchange', openAddress);
showHealth(cluster, live);
openAddress();
