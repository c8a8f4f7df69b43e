// Singletons: where each one works, and since when.
import { ago, el, to } from './dom.js';
import { classes } from './classes.js';
import { filtered, listView } from './list.js';

const card = ({ label, path, lock, host, since, token, problem }) => el('li', { key: path, class: 'card' },
  el('div', { class: 'row' }, el('h3', {}, el('a', { href: to(path), text: label })),
    host === null ? null : el('span', { class: 'hint' }, 'works on ', el('span', { class: 'mono', text: host }),
      ' for ', ago(since), ', fencing token ', el('span', { text: token })),
    host === null ? null
      : el('a', { class: 'end', href: filtered('locks', lock), text: 'Its lock', 'aria-label': `Its lock: ${label}` })),
  problem ? el('p', { class: 'problem', text: problem }) : null);

/** The view. */
export const singletons = (main, { filter }) => listView(main, {
  name: 'singletons',
  title: 'Singletons',
  hint: 'Your singletons, those in trouble first.',
  placeholder: 'Class, key or process',
  filter,
  above: (answer) => classes('singletons', answer.classes, 'Keys in each process'),
  draw: (answer) => answer.singletons.map(card),
});
