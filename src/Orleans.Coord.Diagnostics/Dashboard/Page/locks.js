// Locks, elections, semaphores and groups: the holders, since when, and the waiters.
import { ago, count, el, notice, pathLink, table } from './dom.js';
import { change } from './api.js';
import { ask } from './dialog.js';
import { host } from './host.js';
import { to } from './names.js';

const HEADS = ['State', 'Who', 'For', 'Waits behind', 'Fencing token', 'Session',
  ...(host.isReadOnly ? [] : ['Action'])];
const SHOWN = 300;

// What a holder does, in the words of `coord locks`.
const STATES = { group: 'member', 'double barrier': 'inside', 'election (Curator)': 'leads' };

// Without an identifier, a contender is known by its znode's name, which begins with a long random id.
const short = (name) => name.replace(/([0-9a-f]{8})[0-9a-f]{24}(?=__)/, '$1…');

function row(person, who, { kind, path }, holds, free) {
  const does = holds ? `● ${STATES[kind] ?? 'holds'}` : '○ waits';
  return [
    el('span', { class: holds ? 'good' : 'unknown', text: `${does}${person.reader ? ', to read' : ''}` }),
    el('a', { href: to(person.path), title: person.path, text: short(person.who) }), ago(person.since),
    person.behind ? el('a', { href: to(person.behind), text: short(who.get(person.behind) ?? person.behind) }) : '–',
    holds ? person.token : '–',
    host.isApplication ? el('span', { class: 'mono', text: person.session })
      : el('a', { class: 'mono', href: `#sessions=${person.session}`, text: person.session }),
    !holds ? '–' : el('button', { type: 'button', class: 'danger', text: 'Free',
      'aria-label': `Free ${path} from ${person.who}`, onclick: () => free(path, person) }),
  ].slice(0, HEADS.length);
}

function card(lock, free) {
  const who = new Map([...lock.holders, ...lock.waiters].map((one) => [one.path, one.who]));
  const line = lock.waiters.length;
  const waiting = line === 0 ? 'nobody waits' : line === 1 ? '1 waits' : `${count(line)} wait`;
  return el('li', { class: 'card' },
    el('div', { class: 'row' }, el('h3', {}, pathLink(lock.path)), el('span', { class: 'badge', text: lock.kind }),
      el('span', { class: 'hint', text: waiting })),
    table(`Holder and waiters of ${lock.path}`, HEADS, [
      ...lock.holders.map((person) => row(person, who, lock, true, free)),
      ...lock.waiters.map((person) => row(person, who, lock, false, free))]));
}

const consequence = ({ who, notices, session }) => (notices
  ? `${who} loses it and is told so, and the next in line gets it. If the holder is still working, only its fencing `
    + 'token stops its writes.'
  : `${who} seems to use another library or an older SDK. It might not notice, and work on beside the next holder. `
    + `Stop its process or end its session ${session} instead. Free the lock only if the holder has stopped.`);

/** The view. */
export function locks(main, { state, get }) {
  const filter = el('input', { type: 'search', placeholder: 'Path, holder or session', 'aria-label': 'Filter locks' });
  const list = el('ul', { class: 'plain locks' });
  const summary = el('p', { class: 'hint', role: 'status' });
  const said = notice();
  main.append(el('h2', { text: 'Locks' }),
    el('p', { class: 'hint', text: 'The locks, elections, semaphores, queues and groups of your applications.' }),
    filter, summary, said.element, list);
  let answer = { locks: [], left_out: 0 };
  let shown = '';

  // The token is the czxid of the holder's znode, so a later holder is spared.
  const free = (path, holder) => ask(`Free ${path}?`, consequence(holder),
    holder.notices ? 'Free it' : 'It has stopped: free it', 'Leave it', async () => {
      const result = await change(holder.path, { action: 'delete', czxid: `0x${BigInt(holder.token).toString(16)}` })
        .catch((reason) => ({ error: reason.message }));
      const hasLeft = ['NoNode', 'BadVersion'].includes(result.code);
      if (result.error) said.wrong(hasLeft ? `${holder.who} had left already. Nothing was freed.` : result.error);
      else said.fine(`${holder.who} no longer holds ${path}.`);
      // If this fails, the next regular refresh says why.
      await load().catch(() => {});
    });

  function draw() {
    const part = filter.value.trim();
    const found = answer.locks.filter((lock) => lock.path.includes(part)
      || [...lock.holders, ...lock.waiters].some((one) => one.who.includes(part) || one.session.includes(part)));
    summary.textContent = (answer.locks.length === 0 && !answer.incomplete ? 'There are none at the moment'
      : `${count(found.length)} of ${count(answer.locks.length)}`)
      + (found.length > SHOWN ? `; the first ${SHOWN} are shown` : '')
      + (answer.left_out ? `; ${count(answer.left_out)} ephemeral znodes were not checked, as they are too many or `
        + 'their paths too long' : '')
      + (answer.incomplete ? '; the tree is too large to search whole, so type the path of a lock or its folder' : '');
    list.replaceChildren(...found.slice(0, SHOWN).map((lock) => card(lock, free)));
  }

  let isLarge = false;
  async function load() {
    // A tree that is too large is searched only below the path in the filter.
    const typed = filter.value.trim().replace(/\/+$/, '');
    const next = await get('locks', { path: isLarge && /^(\/[^/]+)+$/.test(typed) ? typed : '/' });
    if (next.error) throw new Error(next.error);
    state.textContent = '';
    answer = next;
    isLarge ||= next.incomplete || next.left_out > 0;
    if (shown !== JSON.stringify(next)) draw();
    shown = JSON.stringify(next);
  }

  filter.addEventListener('input', draw);
  return { refresh: load };
}
