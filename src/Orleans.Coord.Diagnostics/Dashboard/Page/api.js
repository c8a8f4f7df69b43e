// Asks the page's server. The token lives as long as the browser's tab. An application has a login of its own.
import { host } from './host.js';
import { betweenClicks } from './render.js';

const PATIENCE_MS = 30000;
const TOKEN = 'coord-token';
const IDENTITY = 'coord-identity';

export const login = {
  get token() { return sessionStorage.getItem(TOKEN); },
  get identity() { return sessionStorage.getItem(IDENTITY) ?? ''; },
  set(token, identity) {
    sessionStorage.setItem(TOKEN, token);
    sessionStorage.setItem(IDENTITY, identity);
  },
  clear() {
    sessionStorage.removeItem(TOKEN);
    sessionStorage.removeItem(IDENTITY);
  },
};

// Headers carry bytes.
const utf8 = (text) => String.fromCharCode(...new TextEncoder().encode(text));

function headers() {
  if (host.isApplication) return { 'X-Requested-With': 'dashboard' };
  const { token, identity } = login;
  // The super user needs no token, and is that user for znodes too.
  const isUser = token.includes(':');
  const user = identity || (isUser ? token : '');
  return { Authorization: isUser ? `digest ${utf8(token)}` : `Bearer ${utf8(token)}`,
    ...(user ? { 'Coord-Identity': `digest ${btoa(utf8(user))}` } : {}) };
}

// A browser has six connections to a server for all its tabs. So a hidden tab gives up the reads that wait, and asks
// again when it is shown. A change goes on.
let shown = new AbortController();
document.addEventListener('visibilitychange', () => {
  if (document.hidden) shown.abort();
  else shown = new AbortController();
});

async function exchange(url, options) {
  const signals = [AbortSignal.timeout(PATIENCE_MS), ...options.method ? [] : [shown.signal]];
  try {
    const response = await fetch(url, { ...options, headers: headers(), cache: 'no-store', redirect: 'manual',
      signal: AbortSignal.any(signals) });
    return [response, await response.text()];
  } catch (error) {
    if (!signals[1]?.aborted) throw error;
  }
  if (document.hidden) {
    await new Promise((resolve) => document.addEventListener('visibilitychange', resolve, { once: true }));
  }
  return exchange(url, options);
}

async function ask(url, options) {
  if (!host.isApplication && !login.token) throw new Error('You are not logged in.');
  let response;
  let text;
  try {
    [response, text] = await exchange(url, options);
  } catch {
    const doubt = options.method ? ' Check whether the change happened before you try again.' : '';
    throw new Error(`The server does not answer. It or the network may be down.${doubt}`);
  }
  await betweenClicks();
  const type = response.headers.get('Content-Type') ?? '';
  const answer = type.startsWith('application/json') ? JSON.parse(text) : {};
  if (response.ok) return answer;
  const isRefused = response.status === 401 || response.status === 403;
  // An application redirects to its login page when a login has ended. The dashboard's own refusals give a reason.
  const isLoggedOut = host.isApplication ? (isRefused && !answer.error) || response.type === 'opaqueredirect'
    : response.status === 401 || (isRefused && answer.error?.startsWith('Not authorized'));
  if (!isLoggedOut) {
    throw new Error(answer.error
      ?? (type.startsWith('text/plain') && text ? text.trim() : `The server answers with status ${response.status}.`));
  }
  const why = host.isApplication ? 'You are no longer logged in. Log in again in another tab, or load this page again.'
    : 'The token is wrong, or the user is not the super user.';
  dispatchEvent(new CustomEvent('loggedout', { detail: why }));
  throw new Error(why);
}

/** Reads one of the dashboard's own endpoints. */
export const get = (name, query = {}) => ask(`api/${name}?${new URLSearchParams(query)}`, {});

// A silo serves the page of a namespace below /namespaces/NAME. The catalog is in the default tree all the same.
const [, inside] = location.pathname.match(/\/namespaces\/([^/]+)\/dashboard\/[^/]*$/) ?? [];
const SILO = inside ? '../../../' : '../';

/** Reads the catalog of namespaces and the silos' reports. `namespace` is the one that the other views show. */
export const grid = async () => ({ namespace: inside, ...await ask(`${SILO}dashboard/api/grid`, {}) });

/** The address of a namespace's page on this silo; without a name, that of the default tree. */
export const linkTo = (name) => `${SILO}${name ? `namespaces/${encodeURIComponent(name)}/` : ''}dashboard/`;

/** Creates, changes or deletes a znode. Returns its path, and an error message or null. */
export const change = (path, wish) => ask(`api/znode?${new URLSearchParams({ path })}`,
  { method: 'POST', body: JSON.stringify(wish) });

/** Gives an order to a job as the page has read it. Returns whether that has changed anything, and a sentence. */
export const order = ({ path, seen }, action) => ask(`api/job?${new URLSearchParams({ path, action, seen })}`,
  { method: 'POST' });

/** Pauses or resumes a singleton, which its card's field `order` names. Returns the same. */
export const orderSingleton = (which, action) => ask(`api/singleton?${new URLSearchParams({ ...which, action })}`,
  { method: 'POST' });

/** Ends a session. Returns an error message, or null. */
export async function endSession(id) {
  const answer = await ask(`../commands/close_session?session_id=${encodeURIComponent(id)}`, { method: 'POST' });
  return answer.error;
}
