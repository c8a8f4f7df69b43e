// Locks, elections, semaphores and groups: the holders, since when, and the waiters.
import { ago, count, el, pathLink, table, to } from './dom.js';
import { change } from './api.js';
import { ask } from './dialog.js';
import { host } from './host.js';
import { filtered, listView } from './list.js';
import { button, give } from './orders.js';

const HEADS = ['State', 'Who', 'For', 'Waits behind', 'Fencing token', 'Session',
  ...(host.isReadOnly ? [] : ['Action'])];

// So that a line which grows does not keep pushing the cards below it down.
const OPEN_WAITERS = 3;

// What a holder does, in the words of `coord locks`.
const STATES = { group: 'member', 'double barrier': 'inside', election: 'leads', 'election (Curator)': 'leads' };

const CONSEQUENCES = {
  job: 'This is the lock of a job. A run that is under way is cancelled, and is repeated unless the job runs at most '
    + 'once. To stop a job, pause it instead.',
  singleton: 'This is the lock of a singleton. Its work is cancelled, and begins again from its saved state, perhaps '
    + 'on the same silo.',
};

// Without an identifier, a contender is known by its znode's name, which begins with a long random id.
const short = (name) => name.replace(/([0-9a-f]{8})[0-9a-f]{24}(?=.*__)/, '$1…');

const consequence = ({ owner }, { who, notices, session }) => CONSEQUENCES[owner] ?? (notices
  ? `${who} loses it and is told so, and the next in line gets it. If the holder is still working, only its fencing `
    + 'token stops its writes.'
  : `${who} seems to use another library or an older SDK. It might not notice, and work on beside the next holder. `
    + `Stop its process or end its session ${session} instead. Free the lock only if the holder has stopped.`);

// The token is the czxid of the holder's znode, so a later holder is spared. The result names the token, because the
// same process may hold the lock again.
const free = (lock, holder) => ask(`Free ${lock.path}?`, consequence(lock, holder),
  holder.notices || lock.owner ? 'Free it' : 'It has stopped: free it', 'Leave it',
  () => give(`Freeing ${lock.path}`, async () => {
    const result = await change(holder.path, { action: 'delete', czxid: `0x${BigInt(holder.token).toString(16)}` });
    if (['NoNode', 'BadVersion'].includes(result.code)) {
      return { error: `The holder with the token ${holder.token} had left already. Nothing was freed.` };
    }
    return { error: result.error, text: `The token ${holder.token} no longer holds ${lock.path}.` };
  }, `free ${holder.path} ${holder.token}`));

function row(person, lock, names) {
  const { behind } = person;
  const holds = lock.holders.includes(person);
  const does = holds ? `● ${STATES[lock.kind] ?? 'holds'}` : '○ waits';
  // Tab passes over the waiters. It would never get through a line that moves faster than the reader presses it.
  const link = (attributes) => el('a', { ...attributes, tabindex: holds ? '0' : '-1' });
  const cells = [
    el('span', { class: holds ? 'good' : 'unknown', text: `${does}${person.reader ? ', to read' : ''}` }),
    link({ href: to(person.path), title: person.path, text: short(person.who) }), ago(person.since),
    behind ? link({ href: to(behind), text: short(names.get(behind) ?? behind) }) : '–',
    holds ? person.token : '–',
    host.isApplication ? el('span', { class: 'mono', text: person.session })
      : link({ class: 'mono', href: filtered('sessions', person.session), text: person.session }),
    holds ? button('Free', `Free ${lock.path} from ${person.who}`, true, () => free(lock, person), 'danger') : '–'];
  return { key: `${person.path} ${person.token}`, cells: cells.slice(0, HEADS.length) };
}

function card(lock) {
  const names = new Map([...lock.holders, ...lock.waiters].map((one) => [one.path, one.who]));
  const rows = (people) => people.map((person) => row(person, lock, names));
  const { waiting } = lock;
  const further = lock.waiters.slice(OPEN_WAITERS);
  const unlisted = lock.holding + waiting - names.size;
  return el('li', { key: `${lock.path} ${lock.kind}`, class: 'card' },
    el('div', { class: 'row' }, el('h3', {}, pathLink(lock.path)),
      el('span', { class: 'badge', text: lock.owner ? `lock of a ${lock.owner}` : lock.kind }),
      lock.slow ? el('span', { class: 'badge warn', text: 'slow' }) : null,
      el('span', { class: 'hint',
        text: waiting === 0 ? 'nobody waits' : waiting === 1 ? '1 waits' : `${count(waiting)} wait` })),
    table(`Holder and waiters of ${lock.path}`, HEADS, rows([...lock.holders, ...lock.waiters.slice(0, OPEN_WAITERS)])),
    further.length === 0 ? null : el('details', {}, el('summary', { text: 'Further waiters' }),
      table(`Further waiters of ${lock.path}`, HEADS, rows(further))),
    unlisted === 0 ? null
      : el('p', { class: 'hint', text: `${count(unlisted)} more are not listed. coord locks lists all.` }));
}

/** The view. */
export const locks = (main, { filter }) => listView(main, {
  name: 'locks',
  title: 'Locks',
  hint: 'The locks, elections, semaphores, queues and groups of your applications, those with waiters first. A job or '
    + 'a singleton leads to its own lock.',
  placeholder: 'Path, holder or session',
  filter,
  draw: (answer) => answer.locks.map(card),
});
