// The overview in an application: whether the servers answer it, and which jobs need attention.
import { count, duration, el, number } from './dom.js';

const fact = (name, value) => el('div', {}, el('dt', { text: name }), el('dd', { text: value }));
const group = (title, facts) => el('section', { class: 'card' }, el('h3', { text: title }),
  el('dl', { class: 'lines' }, facts));

function glance({ warnings }) {
  return el('section', { class: `card status ${warnings.length > 0 ? 'caution' : 'calm'}` },
    el('div', {}, el('h2', { text: 'This application' })),
    warnings.length > 0 ? el('ul', { class: 'warnings' }, warnings.map((text) => el('li', { text })))
      : el('p', { class: 'fine', text: '✓ No problems found.' }));
}

/** The view. */
export function application(main, { get }) {
  const top = el('div', { 'aria-live': 'polite' });
  const figures = el('div', { class: 'groups' });
  main.append(top, el('h2', { text: 'Figures' }), figures);
  let said = null;
  return {
    async refresh() {
      const answer = await get('overview');
      if (answer.error) throw new Error(answer.error);
      // Rebuilt only after a change, because screen readers would announce it again.
      if (said !== answer.warnings.join()) top.replaceChildren(glance(answer));
      said = answer.warnings.join();
      figures.replaceChildren(
        group('This process', [fact('Machine and process', answer.process), fact('Session', answer.session),
          fact('Session time-out', duration(answer.timeout_ms))]),
        group('Servers', [fact('Round trip', `${number(answer.round_trip_ms)} ms`),
          fact('Last zxid', answer.last_zxid)]),
        group('Jobs', [fact('All', count(answer.jobs)), fact('Paused', count(answer.paused))]));
    },
  };
}
