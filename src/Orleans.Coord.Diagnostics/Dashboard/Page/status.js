// What both overviews share: the card that says whether anything is wrong, and groups of figures.
import { ago, bytes, el } from './dom.js';
import { get } from './api.js';
import { filtered } from './list.js';

/** Asks which locks, jobs and singletons need attention. If that fails, it is a problem too. */
export async function troubles() {
  const answer = await get('troubles').catch((reason) => ({ error: reason.message }));
  return answer.troubles ?? [{ text: `Locks, jobs and singletons cannot be checked. ${answer.error}` }];
}

/** A part of an overview that others must not wait for. `ask` reads it, one read at a time, and then calls `draw`. */
export function aside(read, draw) {
  let reading = null;
  const part = {
    answer: null,
    ask() {
      reading ??= read().then((answer) => {
        [part.answer, reading] = [answer, null];
        draw();
      });
      return reading;
    },
  };
  return part;
}

/** How full the tree is. */
export const fullness = (percent, most) => (most > 0 && percent >= 0 ? `${Math.floor(percent)} % of ${bytes(most)}`
  : '–');

// The servers' sentences are also for terminals, so they put commands between backticks.
const withCommands = (text) => text.split(/`(coord [^`]+)`/).map((part, i) => (i % 2 ? el('code', {}, part) : part));

const warning = ({ text, since, view, filter }) => el('li', { key: view ? `${view} ${filter}` : text },
  withCommands(text),
  since ? el('span', { 'aria-live': 'off' }, ' ', ago(since), '.') : null,
  view ? [' ', el('a', { href: filtered(view, filter), text: `Show under ${view[0].toUpperCase()}${view.slice(1)}` })]
    : null);

/** The card. `warnings` are texts about the servers; `found` is from `troubles`, or null before its first answer. */
export function status(heading, { warnings = [], failing = false }, found) {
  const all = [...warnings.map((text) => ({ text })), ...found?.filter(({ note }) => !note) ?? []];
  return el('section', { class: `card status ${failing ? 'alarm' : all.length > 0 ? 'caution' : 'calm'}` },
    el('div', {}, heading, found?.filter(({ note }) => note).map(({ text }) => el('p', { class: 'hint', text }))),
    all.length === 0 ? el('p', { class: found ? 'fine' : 'hint', text: found ? '✓ No problems found.' : '' })
      : el('ul', { class: 'warnings' }, all.map(warning)));
}

/** A figure in a group. One that is unknown is left out. */
export const fact = (name, value, hint) => (value === '–' ? null
  : el('div', { key: name }, el('dt', { text: name }), el('dd', { title: hint ?? false }, value)));

/** A card of figures. */
export const group = (title, facts) => (facts.every((one) => one === null) ? null
  : el('section', { key: title, class: 'card' }, el('h3', { text: title }), el('dl', { class: 'lines' }, facts)));
