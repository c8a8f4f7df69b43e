// The sessions: their clients, ephemeral znodes and watches. A session can be ended here.
import { ago, count, duration, el, notice, pathLink } from './dom.js';
import { endSession } from './api.js';
import { ask } from './dialog.js';

const SHOWN = 300;

function paths(title, list, total) {
  if (total === 0) return null;
  return el('details', {}, el('summary', { text: `${count(total)} ${title}` }),
    el('ul', { class: 'paths' }, list.map((path) => el('li', {}, pathLink(path))),
      total > list.length ? el('li', { class: 'hint', text: `and ${count(total - list.length)} more` }) : null));
}

function card(session, onend) {
  const facts = [
    session.client ? `from ${session.client}` : 'connected to another member, or not connected',
    `time-out ${duration(session.timeout_ms)}`,
    session.requests === null ? null : `${count(session.requests)} requests`,
    session.local ? 'local' : null].filter((fact) => fact !== null);
  return el('li', { class: 'card session' },
    el('div', { class: 'row' }, el('h3', { class: 'mono', text: session.id }),
      session.since ? el('span', { class: 'hint' }, 'connected for ', ago(session.since)) : null,
      el('button', { type: 'button', class: 'danger end', text: 'End',
        'aria-label': `End session ${session.id}`, onclick: () => onend(session) })),
    el('p', { class: 'hint', text: facts.join(' · ') }),
    paths(session.ephemeral_count === 1 ? 'ephemeral znode' : 'ephemeral znodes', session.ephemerals,
      session.ephemeral_count),
    paths(session.watch_count === 1 ? 'watch' : 'watches', session.watches, session.watch_count));
}

/** The view. */
export function sessions(main, { path, state, get }) {
  // A lock's holder is a link to its session.
  const filter = el('input', { type: 'search', placeholder: 'Id, address or path', 'aria-label': 'Filter sessions',
    value: path === '/' ? '' : path });
  const list = el('ul', { class: 'plain' });
  const summary = el('p', { class: 'hint', role: 'status' });
  const said = notice();
  main.append(el('h2', { text: 'Sessions' }), filter, summary, said.element, list);
  let shown = '';
  let answer = { sessions: [], total: 0 };
  const matches = (session) => [session.id, session.client ?? '', ...session.ephemerals, ...session.watches]
    .some((text) => text.includes(filter.value.trim()));

  const onend = (session) => ask(`End session ${session.id}?`,
    `Its ${count(session.ephemeral_count)} ephemeral znodes and its locks are deleted. Its client needs a new session.`,
    'End it', 'Keep it', async () => {
      const error = await endSession(session.id).catch((reason) => reason.message);
      if (error) said.wrong(error);
      else said.fine(`Session ${session.id} is ended.`);
      // If this fails, the next regular refresh says why.
      await load().catch(() => {});
    });

  function draw() {
    const found = answer.sessions.filter(matches);
    summary.textContent = `${count(found.length)} of ${count(answer.total)}`
      + (found.length > SHOWN ? `; the first ${SHOWN} are shown` : '')
      + (answer.incomplete ? '; sessions or watches are missing, because there are too many to list' : '');
    const open = new Set([...list.querySelectorAll('details[open]')].map((one) => one.dataset.key));
    list.replaceChildren(...found.slice(0, SHOWN).map((session) => card(session, onend)));
    for (const one of list.querySelectorAll('details')) {
      one.dataset.key = one.closest('li.session').querySelector('h3').textContent
        + one.firstChild.textContent.split(' ')[1];
      one.open = open.has(one.dataset.key);
    }
  }

  async function load() {
    const next = await get('sessions', { id: filter.value.trim() });
    if (next.error) throw new Error(next.error);
    state.textContent = '';
    answer = next;
    // Rebuilt only if sessions come or go, so that buttons do not vanish every two seconds.
    const what = JSON.stringify(next.sessions.map(({ id, client, ephemerals, watches }) => (
      [id, client, ephemerals, watches])));
    if (what !== shown) draw();
    shown = what;
  }

  filter.addEventListener('input', draw);
  return { refresh: load };
}
