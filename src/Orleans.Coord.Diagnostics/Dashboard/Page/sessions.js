// The sessions: their clients, ephemeral znodes and watches. A session can be ended here.
import { ago, count, duration, el, pathLink } from './dom.js';
import { endSession, get } from './api.js';
import { ask } from './dialog.js';
import { listView } from './list.js';
import { button, give } from './orders.js';
import { aside } from './status.js';

function paths(one, many, list, total) {
  if (total === 0) return null;
  return el('details', { key: many }, el('summary', { text: `${count(total)} ${total === 1 ? one : many}` }),
    el('ul', { class: 'paths' }, list.map((path) => el('li', { key: path }, pathLink(path))),
      total > list.length ? el('li', { class: 'hint', text: `and ${count(total - list.length)} more` }) : null));
}

const end = ({ id, ephemeral_count: owned }) => ask(`End session ${id}?`,
  `Its ${count(owned)} ephemeral znodes and its locks are deleted. Its client needs a new session.`,
  'End it', 'Keep it', () => give(`Ending session ${id}`,
    async () => ({ error: await endSession(id), text: `Session ${id} is ended.` })));

function card(session, processes) {
  const process = processes.find((one) => one.session === session.id);
  const facts = [
    session.client ? `from ${session.client}` : 'on another member, inside a silo, or not connected',
    `time-out ${duration(session.timeout_ms)}`,
    session.requests === null ? null : `${count(session.requests)} requests`,
    session.local ? 'local' : null].filter((fact) => fact !== null);
  return el('li', { key: session.id, class: 'card session' },
    el('div', { class: 'row' }, el('h3', { class: 'mono', text: session.id }),
      process ? el('b', { text: process.name }) : null,
      session.since ? el('span', { class: 'hint' }, 'connected for ', ago(session.since)) : null,
      button('End', `End session ${session.id}`, true, () => end(session), 'danger end')),
    el('p', { class: 'hint', text: facts.join(' · ') }),
    paths('ephemeral znode', 'ephemeral znodes', session.ephemerals, session.ephemeral_count),
    paths('watch', 'watches', session.watches, session.watch_count));
}

/** The view. */
export function sessions(main, { filter }) {
  // The names are a help, and the list must not wait for them. They show from its next answer on.
  const listed = aside(() => get('processes').catch(() => ({})), () => {});
  listed.ask();
  return listView(main, {
    name: 'sessions',
    title: 'Sessions',
    hint: 'Each client has a session, and so has a silo that uses locks, jobs or providers itself.',
    placeholder: 'Id, address or path',
    filter,
    draw(answer) {
      listed.ask();
      return answer.sessions.map((session) => card(session, listed.answer?.processes ?? []));
    },
  });
}
