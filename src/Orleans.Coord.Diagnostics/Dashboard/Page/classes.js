// Jobs and singletons by class: how many keys each has, how many are in trouble, and their spread over the processes.
// Each count is a link to its keys.
import { count, el, table } from './dom.js';
import { filtered } from './list.js';

const HEADS = ['Name', 'Keys', 'In trouble', 'Paused', 'Hosts', 'Keys in each process'];

function row(view, { path, name, filter, keys, troubled, paused, hosts, spread }) {
  const link = (term, text, more = {}) => el('a', { href: filtered(view, `${filter} ${term}`.trim()), text, ...more });
  const some = (number, state, mark, tone) => link(`is:${state}`, `${mark}${count(number)}`,
    { class: tone, 'aria-label': `${count(number)} ${state} in ${name}` });
  const shares = spread.map((share) => el('li', { key: share.host }, link(share.filter, share.host),
    el('progress', { max: keys, value: share.keys, 'aria-hidden': 'true' }), el('b', { text: count(share.keys) })));
  return { key: `${path} ${name}`, cells: [
    link('', name), link('', count(keys), { 'aria-label': `${count(keys)} keys in ${name}` }),
    troubled > 0 ? some(troubled, 'troubled', '▲ ', 'bad') : el('span', { class: 'good', text: '● none' }),
    paused > 0 ? some(paused, 'paused', '', false) : '–',
    el('span', { class: hosts === 0 ? 'bad' : false, text: count(hosts) }),
    shares.length === 0 ? '–' : el('ul', { class: 'spread' }, shares)] };
}

/** The card; null if no class has keys. */
export const classes = (view, all) => (all.length === 0 ? null
  : el('section', { class: 'card classes' }, el('h3', { text: 'By key' }),
    table('By key', HEADS, all.map((one) => row(view, one)))));
