// Singletons and leader services: where each one works, why it fails, and the buttons to pause and resume a singleton.
import { ago, el, moment, to } from './dom.js';
import { orderSingleton } from './api.js';
import { classes } from './classes.js';
import { host } from './host.js';
import { filtered, listView } from './list.js';
import { button, give } from './orders.js';

const when = (text) => moment(Date.parse(text));
const process = (name) => el('span', { class: 'mono', text: name });

function whereabouts(one) {
  if (one.paused) return [`Paused by ${one.pausedBy} since `, when(one.pausedAt)];
  if (one.host !== null && one.leader) return ['It leads in ', process(one.host)];
  if (one.host !== null) {
    return ['It works in ', process(one.host), ' for ', ago(one.since), ', fencing token ',
      el('span', { text: one.token })];
  }
  if (one.hosts === 0) return ['It does not run'];
  return [one.failing ? 'It waits for its next attempt' : 'It is starting, or moves to another process'];
}

function lastError({ error, errorAt, errorHost, problem, failing }) {
  if (!error) return null;
  const place = [when(errorAt), ' in ', process(errorHost)];
  return el('p', { key: 'error', class: 'hint' },
    problem?.includes(error.replace(/\.+$/, '')) ? ['It was thrown on ', place]
      : [failing ? 'It has failed on ' : 'It has recovered from an error on ', place, `: ${error}`]);
}

// Pause and Resume are two buttons. One that changed its meaning could do the opposite of what the reader has seen.
const buttons = (one, send) => [
  button('Pause', `Pause ${one.label}`, !one.paused, () => send(one, true), 'quiet end'),
  button('Resume', `Resume ${one.label}`, one.paused, () => send(one, false))];

const card = (one, send) => el('li', { key: `${one.path} ${one.label}`, class: 'card' },
  el('div', { class: 'row' }, el('h3', {}, el('a', { href: to(one.path), text: one.label })),
    el('span', {}, one.leader ? el('span', { class: 'badge', text: 'leader service' }) : null,
      one.failing ? el('span', { class: 'badge failed', text: 'failing' }) : null,
      one.paused ? el('span', { class: 'badge paused', text: 'paused' }) : null),
    host.isReadOnly || one.leader ? null : buttons(one, send)),
  el('p', { class: 'hint' }, el('span', {}, whereabouts(one)), one.host === null ? null : [' · ',
    el('a', { href: filtered('locks', one.lock), text: 'Its lock', 'aria-label': `Its lock: ${one.label}` })]),
  one.problem ? el('p', { class: 'problem', text: one.problem }) : null, lastError(one));

/** The view. */
export function singletons(main, { filter }) {
  function send({ label, path, order }, pauses) {
    give(`${pauses ? 'Pausing' : 'Resuming'} ${label}`, async () => {
      const answer = await orderSingleton(order, pauses ? 'pause' : 'resume');
      if (!answer.done) return { error: answer.error ?? answer.text };
      // A key may leave a filtered list by the order itself.
      return { text: `${label} is ${pauses ? 'paused' : 'resumed'}.`,
        isTrue: () => !view.answer.singletons.some((now) => now.path === path && now.paused !== pauses) };
    });
  }

  const view = listView(main, {
    name: 'singletons',
    title: 'Singletons',
    hint: 'Your singletons and leader services, those in trouble first. A pause cancels a singleton’s work.',
    placeholder: 'Name, key, process, error, “paused” or “failing”',
    filter,
    above: (answer) => classes('singletons', answer.classes),
    draw: (answer) => answer.singletons.map((one) => card(one, send)),
  });
  return view;
}
