// Login, views and polling: every two seconds, and not while the page is hidden.
import { el, grow, problem } from './dom.js';
import { get, grid, linkTo, login, LoginNeeded } from './api.js';
import { host } from './host.js';
import { ask } from './dialog.js';
import { application } from './application.js';
import { overview } from './overview.js';
import { tree } from './tree.js';
import { sessions } from './sessions.js';
import { locks } from './locks.js';
import { jobs } from './jobs.js';
import { elections } from './elections.js';
import { namespaces } from './namespaces.js';

const PERIOD_MS = 2000;
const LATE_MS = 3000;
const views = host.isApplication ? { overview: application, locks, jobs, tree }
  : { overview, locks, jobs, sessions, tree, elections, namespaces };
const main = document.getElementById('main');
const state = document.getElementById('state');
const tabs = document.getElementById('tabs');
const logout = document.getElementById('logout');
const lost = document.getElementById('lost');
const isIn = () => host.isApplication || login.token;
let current = null;
let timer = 0;

function place() {
  const [[name, path] = []] = new URLSearchParams(location.hash.slice(1).replaceAll('+', '%2B'));
  return { name: Object.hasOwn(views, name) ? name : 'overview', path: path || '/' };
}

// Says in the header, which is always in sight, that the view is old. Without a reason it takes that back.
function warn(why) {
  const since = current?.shownAt;
  const text = !why ? '' : `${why.replace(/\.?$/, '.')}${
    since ? ` What you see is from ${since.toLocaleString()}.` : ''} The page keeps trying.`;
  // Set only after a change, because screen readers would announce it again.
  if (lost.textContent !== text) lost.textContent = text;
  lost.hidden = !why;
  document.body.classList.toggle('stale', Boolean(why));
}

function showLogin(why) {
  clearTimeout(timer);
  current = null;
  warn(null);
  main.setAttribute('aria-busy', 'false');
  tabs.hidden = logout.hidden = true;
  state.textContent = '';
  const token = el('input', { id: 'token', type: 'password', required: true, autocomplete: 'off',
    'aria-describedby': 'token-help' });
  const identity = el('input', { id: 'identity', type: 'password', autocomplete: 'off',
    'aria-describedby': 'identity-help' });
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
  el('p', { id: 'token-help', class: 'hint',
    text: 'The token is in the file admin-token in the silo’s data directory. Coord:AdminTokenFile can name '
      + 'another file.' }),
  el('label', { for: 'identity', text: 'User for znodes, as user:password (optional)' }), identity,
  el('p', { id: 'identity-help', class: 'hint',
    text: 'Access control lists apply to you as to any client. Without a user you have '
      + 'the permissions of world:anyone.' }),
  el('button', { type: 'submit', text: 'Log in' })));
  token.focus();
}

async function refresh() {
  const view = current;
  if (view === null || view.isAsking || document.hidden) return;
  clearTimeout(timer);
  view.isAsking = true;
  const began = new Date();
  // A frozen server neither answers nor refuses.
  const late = setTimeout(() => {
    if (view === current && lost.hidden) warn('The server does not answer.');
  }, LATE_MS);
  const error = await view.refresh().then(() => null, (reason) => reason);
  clearTimeout(late);
  view.isAsking = false;
  if (view !== current) return;
  if (error instanceof LoginNeeded) {
    login.clear();
    showLogin(error.message);
    return;
  }
  if (error === null) {
    view.shownAt = new Date();
    grow(main);
  }
  main.setAttribute('aria-busy', 'false');
  warn(error?.message);
  // A view that is costly to read is read less often.
  timer = setTimeout(refresh, Math.min(Math.max(PERIOD_MS, Date.now() - began), 2 * PERIOD_MS));
}

function markTab() {
  for (const tab of tabs.children) {
    if (tab.hash === `#${place().name}`) tab.setAttribute('aria-current', 'page');
    else tab.removeAttribute('aria-current');
  }
}

// Only a cluster with namespaces gets their tab. The view itself reports it if the silo does not answer.
async function offerMap() {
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
  const { name, path } = place();
  markTab();
  if (!host.isApplication && !document.getElementById('map')) offerMap();
  const title = path === '/' ? `${name[0].toUpperCase()}${name.slice(1)}` : path;
  document.title = `${title} – Orleans.Coord`;
  main.setAttribute('aria-label', title);
  main.setAttribute('aria-busy', 'true');
  main.replaceChildren();
  current = views[name](main, { path, state, get, grid, linkTo });
  current.hash = location.hash;
  if (!lost.hidden) warn('The server does not answer.');
  refresh();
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
  open();
}

logout.addEventListener('click', () => {
  login.clear();
  showLogin('');
});
document.getElementById('skip').addEventListener('click', (event) => {
  // The address's fragment names the view.
  event.preventDefault();
  main.focus();
});
addEventListener('hashchange', () => {
  if (!isIn()) return;
  if (current?.isUnsaved?.()) {
    const wanted = location.hash;
    history.replaceState(null, '', current.hash);
    ask('Discard your changes?', 'You have not saved them.', 'Discard them', 'Keep editing', () => {
      current = null;
      location.hash = wanted;
    });
    return;
  }
  open();
  // The focused element may be gone. So the new view gets the focus, and a screen reader announces it.
  main.focus({ preventScroll: true });
  scrollTo(0, 0);
});
addEventListener('beforeunload', (event) => {
  if (current?.isUnsaved?.()) event.preventDefault();
});
[...tabs.children].filter((tab) => !views[tab.hash.slice(1)]).forEach((tab) => tab.remove());
document.addEventListener('visibilitychange', refresh);
start();
