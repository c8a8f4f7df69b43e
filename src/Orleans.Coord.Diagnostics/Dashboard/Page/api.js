// Asks the silo. The token lives as long as the browser's tab.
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

/** The silo requires a login, or the login is wrong. */
export class LoginNeeded extends Error {}

// Headers carry bytes.
const utf8 = (text) => String.fromCharCode(...new TextEncoder().encode(text));

function headers() {
  const { token, identity } = login;
  // The super user needs no token, and is that user for znodes too.
  const isUser = token.includes(':');
  const user = identity || (isUser ? token : '');
  return { Authorization: isUser ? `digest ${utf8(token)}` : `Bearer ${token}`,
    ...(user ? { 'Coord-Identity': `digest ${btoa(utf8(user))}` } : {}) };
}

async function ask(url, options) {
  if (!login.token) throw new LoginNeeded('');
  let response;
  try {
    response = await fetch(url, { ...options, headers: headers(), cache: 'no-store' });
  } catch {
    throw new Error('The silo does not answer. The silo or the network may be down.');
  }
  if (response.status === 401 || response.status === 403) {
    throw new LoginNeeded('The token is wrong, or the user is not the super user.');
  }
  if (response.status === 503) throw new Error('The silo is busy. Try again in a moment.');
  return response.json();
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

/** Ends a session. Returns an error message, or null. */
export async function endSession(id) {
  const answer = await ask(`../commands/close_session?session_id=${encodeURIComponent(id)}`, { method: 'POST' });
  return answer.error;
}
