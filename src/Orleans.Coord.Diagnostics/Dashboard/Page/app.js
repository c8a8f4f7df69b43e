// Login, views and polling: every two seconds, and not while the page is hidden.
import { el, problem, setClock } from './dom.js';
import { viewInAddress } from './address.js';
import { get, grid, linkTo, login } from './api.js';
import { host } from './host.js';
import { ask } from './dialog.js';
import { leave, review } from './orders.js';
import { render } from './render.js';
import { application } from './application.js';
import { overview } from './overview.js';
import { tree } from './tree.js';
import { sessions } from './sessions.js';
import { locks } from './locks.js';
import { jobs } from './jobs.js';
import { singletons } from './singletons.js';
import { elections } from './elections.js';
import { namespaces } from './namespaces.js';

const PERIOD_MS = 2000;
// A frozen server neither answers nor refuses. A view may wait for one frozen member while the others answer.
const PULSE_LATE_MS = 3000;
const VIEW_LATE_MS = 15000;
const MAP_PERIOD_MS = 10000;
const views = host.isApplication ? { overview: application, locks, jobs, singletons, tree }
  : { overview, locks, jobs, singletons, sessions, tree, elections, namespaces };
const main = document.getElementById('main');
const state = document.getElementById('state');
const tabs = document.getElementById('tabs');
const logout = document.getElementById('logout');
const lost = document.getElementById('lost');
const isIn = () => host.isApplication || login.token;
const isUnsaved = () => current !== null && main.querySelector('form[data-unsaved]') !== null;
let current = null;
let pulse = null;
let mapAskedAt = -Infinity;
// Why the page has stopped asking. With OpenID Connect, each request without a login would leave cookies behind.
let loggedOut = null;

function place() {
  const [name, filter] = viewInAddress();
  return { name: Object.hasOwn(views, name) ? name : 'overview', filter };
}

// Says in the header, which is always in sight, if the view may be old. A view about the servers reads no znodes, so
// it is current without a quorum too.
function warn() {
  const why = current && (loggedOut ?? pulse.why ?? current.poll.why);
  const isOld = Boolean(why) && !(current.isAboutServers && pulse.isAnswered && !current.poll.why);
  const since = isOld && current.shownAt ? ` What you see is from ${current.shownAt.toLocaleString()}.` : '';
  render(lost, why ? `${why.replace(/\.?$/, '.')}${since}${loggedOut ? '' : ' The page keeps trying.'}` : null);
  lost.hidden = !why;
  document.body.classList.toggle('stale', isOld);
}

// Calls `read` again and again, one call at a time. `why` is what it has thrown or returned, or that it is late.
class Poll {
  constructor(read, lateMs, late) {
    Object.assign(this, { read, lateMs, late, why: null });
  }

  async now() {
    this.isWanted = true;
    if (this.isAsking || this.isStopped || loggedOut || document.hidden) return;
    clearTimeout(this.timer);
    [this.isAsking, this.isWanted] = [true, false];
    const late = setTimeout(() => {
      this.why ??= this.late;
      this.isAnswered = false;
      warn();
    }, this.lateMs);
    [this.why, this.isAnswered] = await this.read().then((why) => [why, true], (error) => [error.message, false]);
    clearTimeout(late);
    this.isAsking = false;
    warn();
    this.timer = setTimeout(() => this.now(), this.isWanted ? 0 : PERIOD_MS);
  }
}

// Whether the server can prove that its tree is current. One without a quorum still answers reads.
async function readPulse() {
  const answer = await get('pulse');
  // Ages that a view has shown before the first pulse are corrected at once.
  if (performance.now() - mapAskedAt > MAP_PERIOD_MS) offerMap();
  if (answer.now && setClock(answer.now)) current?.poll.now();
  return answer.error ?? null;
}

async function readView(view) {
  const began = performance.now();
  try {
    await view.refresh();
  } finally {
    if (view === current) main.setAttribute('aria-busy', 'false');
  }
  if (view !== current) return null;
  // What was read without that proof stays marked as old until it is read again.
  if (pulse.why && !view.isAboutServers) return pulse.why;
  view.shownAt = new Date();
  review(began);
  return null;
}

function close() {
  if (current) current.poll.isStopped = true;
  current = null;
  leave();
  state.textContent = '';
}

// Does something that would lose an unsaved edit, if the reader agrees.
function unlessUnsaved(act) {
  if (!isUnsaved()) act();
  else ask('Discard your changes?', 'You have not saved them.', 'Discard them', 'Keep editing', act);
}

function showLogin(why) {
  login.clear();
  close();
  if (pulse) pulse.isStopped = true;
  warn();
  main.setAttribute('aria-busy', 'false');
  tabs.hidden = logout.hidden = true;
  const token = el('input', { id: 'token', type: 'password', required: true, autocomplete: 'off',
    'aria-describedby': 'token-help' });
  const identity = el('input', { id: 'identity', type: 'password', autocomplete: 'off',
    pattern: '[^:]+:.+', title: 'user:password', 'aria-describedby': 'identity-help' });
  main.replaceChildren(el('form', {
    class: 'card login',
    onsubmit: (event) => {
      event.preventDefault();
      login.set(token.value.trim(), identity.value);
      start();
    },
  },
  el('h2', { text: 'Log in' }),
  why ? problem(why) : null,
  el('label', { for: 'token', text: 'Admin token, or super:password' }), token,
  el('p', { id: 'token-help', class: 'hint', text: host.loginHelp }),
  el('label', { for: 'identity', text: 'User for znodes, as user:password (optional)' }), identity,
  el('p', { id: 'identity-help', class: 'hint',
    text: 'Access control lists apply to you as to any client. Without a user you have '
      + 'the permissions of world:anyone.' }),
  el('button', { type: 'submit', text: 'Log in' })));
  token.focus();
}

function markTab() {
  for (const tab of tabs.children) {
    if (tab.hash === `#${place().name}`) tab.setAttribute('aria-current', 'page');
    else tab.removeAttribute('aria-current');
  }
}

// Only a cluster with namespaces gets their tab. The view itself reports it if the silo does not answer.
async function offerMap() {
  if (host.isApplication || document.getElementById('map')) return;
  mapAskedAt = performance.now();
  const answer = await grid().catch(() => ({}));
  if (answer.namespace && !document.getElementById('inside')) {
    // Whoever edits a znode must see in which tree.
    document.querySelector('.brand').append(el('b', { id: 'inside', class: 'badge leader', text: answer.namespace }));
    if (answer.silo) document.querySelector('.brand').append(el('a', { href: linkTo(), text: 'Default tree' }));
  }
  if (answer.catalog?.namespaces.length > 0 && !document.getElementById('map')) {
    // Second, so that a phone shows it without scrolling.
    tabs.firstElementChild.after(el('a', { id: 'map', href: '#namespaces', text: 'Namespaces' }));
    markTab();
  }
}

function open() {
  const { name, filter } = place();
  close();
  markTab();
  offerMap();
  const title = name === 'tree' && filter.length > 1 ? filter : `${name[0].toUpperCase()}${name.slice(1)}`;
  document.title = `${title} – Orleans.Coord`;
  main.setAttribute('aria-label', title);
  main.setAttribute('aria-busy', 'true');
  main.replaceChildren();
  const view = views[name](main, { filter, state });
  view.hash = location.hash;
  view.poll = new Poll(() => readView(view), VIEW_LATE_MS, 'The server is slow to answer for this view.');
  current = view;
  warn();
  view.poll.now();
}

function start() {
  // `coord dashboard` puts the token into the URL's fragment, which browsers do not send to servers.
  const [, given] = location.hash.match(/^#login=(\w+)$/) ?? [];
  if (given) {
    login.set(given, '');
    history.replaceState(null, '', '#overview');
  }
  if (!isIn()) {
    showLogin('');
    return;
  }
  tabs.hidden = false;
  logout.hidden = host.isApplication;
  loggedOut = null;
  if (pulse) pulse.isStopped = true;
  pulse = new Poll(readPulse, PULSE_LATE_MS, 'The server does not answer.');
  pulse.now();
  open();
}

logout.addEventListener('click', () => unlessUnsaved(() => showLogin('')));
addEventListener('loggedout', ({ detail }) => {
  if (current === null) return;
  loggedOut = detail;
  if (host.isApplication || isUnsaved()) warn();
  else showLogin(detail);
});
addEventListener('addresskept', () => {
  if (current) current.hash = location.hash;
});
// The header stays on top, and its height varies. What gets the focus or is scrolled to must stop below it.
new ResizeObserver(([{ target }]) => document.documentElement.style.setProperty('--header', `${target.offsetHeight}px`))
  .observe(document.querySelector('header'));
addEventListener('outdated', () => current?.poll.now());
document.getElementById('skip').addEventListener('click', (event) => {
  // The address's fragment names the view.
  event.preventDefault();
  main.focus();
});
addEventListener('hashchange', () => {
  const wanted = location.hash;
  if (isUnsaved()) {
    history.replaceState(null, '', current.hash);
    unlessUnsaved(() => {
      close();
      location.hash = wanted;
    });
    return;
  }
  if (wanted.startsWith('#login=')) start();
  else if (isIn()) open();
  else return;
  // The focused element may be gone. So the new view gets the focus, and a screen reader announces it.
  main.focus({ preventScroll: true });
  scrollTo(0, 0);
});
addEventListener('beforeunload', (event) => {
  if (isUnsaved()) event.preventDefault();
});
[...tabs.children].filter((tab) => !views[tab.hash.slice(1)]).forEach((tab) => tab.remove());
document.addEventListener('visibilitychange', () => {
  // The reader may have logged in again in another tab.
  loggedOut = null;
  pulse?.now();
  current?.poll.now();
});
start();
