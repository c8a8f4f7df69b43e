// Locks, elections, semaphores and groups: the holders, since when, and the waiters.
import { ago, count, el, pathLink, table } from './dom.js';
import { to } from './names.js';

const HEADS = ['State', 'Who', 'For', 'Waits behind', 'Fencing token', 'Session'];
const SHOWN = 300;

// What a holder does, in the words of `coord locks`.
const STATES = { group: 'member', 'double barrier': 'inside', 'election (Curator)': 'leads' };

// Without an identifier, a contender is known by its znode's name, which begins with a long random id.
const short = (name) => name.replace(/([0-9a-f]{8})[0-9a-f]{24}(?=__)/, '$1…');

function row(person, who, kind, holds) {
  const does = holds ? `● ${STATES[kind] ?? 'holds'}` : '○ waits';
  return [
    el('span', { class: holds ? 'good' : 'unknown', text: `${does}${person.reader ? ', to read' : ''}` }),
    el('a', { href: to(person.path), title: person.path, text: short(person.who) }), ago(person.since),
    person.behind ? el('a', { href: to(person.behind), text: short(who.get(person.behind) ?? person.behind) }) : '–',
    holds ? String(person.token) : '–',
    el('a', { class: 'mono', href: `#sessions=${person.session}`, text: person.session })];
}

function card(lock) {
  const who = new Map([...lock.holders, ...lock.waiters].map((one) => [one.path, one.who]));
  const line = lock.waiters.length;
  const waiting = line === 0 ? 'nobody waits' : line === 1 ? '1 waits' : `${count(line)} wait`;
  return el('li', { class: 'card' },
    el('div', { class: 'row' }, el('h3', {}, pathLink(lock.path)), el('span', { class: 'badge', text: lock.kind }),
      el('span', { class: 'hint', text: waiting })),
    table(`Holder and waiters of ${lock.path}`, HEADS, [
      ...lock.holders.map((person) => row(person, who, lock.kind, true)),
      ...lock.waiters.map((person) => row(person, who, lock.kind, false))]));
}

/** The view. */
export function locks(main, { state, get }) {
  const filter = el('input', { type: 'search', placeholder: 'Path, holder or session', 'aria-label': 'Filter locks' });
  const list = el('ul', { class: 'plain locks' });
  const summary = el('p', { class: 'hint', role: 'status' });
  main.append(el('h2', { text: 'Locks' }),
    el('p', { class: 'hint', text: 'The locks, elections, semaphores, queues and groups of your applications.' }),
    filter, summary, list);
  let answer = { locks: [], left_out: 0 };
  let shown = '';

  function draw() {
    const part = filter.value.trim();
    const found = answer.locks.filter((lock) => lock.path.includes(part)
      || [...lock.holders, ...lock.waiters].some((one) => one.who.includes(part) || one.session.includes(part)));
    summary.textContent = (answer.locks.length === 0 ? 'There are none at the moment'
      : `${count(found.length)} of ${count(answer.locks.length)}`)
      + (found.length > SHOWN ? `; the first ${SHOWN} are shown` : '')
      + (answer.left_out ? `; ${count(answer.left_out)} ephemeral znodes were not checked: they are too many, or you `
        + 'may not read them' : '');
    list.replaceChildren(...found.slice(0, SHOWN).map(card));
  }

  filter.addEventListener('input', draw);
  return {
    async refresh() {
      const next = await get('locks');
      if (next.error) throw new Error(next.error);
      state.textContent = '';
      answer = next;
      if (shown !== JSON.stringify(next)) draw();
      shown = JSON.stringify(next);
    },
  };
}
