// Jobs and singletons by class: how many keys each has, how many are in trouble, and their spread over the hosts.
import { count, el, table } from './dom.js';
import { filtered } from './list.js';

const HEADS = ['Name', 'Keys', 'In trouble', 'Paused', 'Hosts'];

function row(view, { path, name, keys, troubled, paused, hosts, spread }) {
  const shares = spread.map((share) => el('li', { key: share.host },
    el('a', { href: filtered(view, share.host), text: share.host }),
    el('progress', { max: keys, value: share.keys, 'aria-hidden': 'true' }), el('b', { text: count(share.keys) })));
  return { key: `${path} ${name}`, cells: [
    el('a', { href: filtered(view, `${name}/`), text: name }), count(keys),
    el('span', { class: troubled > 0 ? 'bad' : 'good', text: troubled > 0 ? `▲ ${count(troubled)}` : '● none' }),
    paused > 0 ? count(paused) : '–', el('span', { class: hosts === 0 ? 'bad' : false, text: count(hosts) }),
    shares.length === 0 ? '–' : el('ul', { class: 'spread' }, shares)] };
}

/** The card; null if no class has keys. `spread` is the heading of the hosts' shares. */
export const classes = (view, all, spread) => (all.length === 0 ? null
  : el('section', { class: 'card classes' }, el('h3', { text: 'By key' }),
    table('By key', [...HEADS, spread], all.map((one) => row(view, one)))));
