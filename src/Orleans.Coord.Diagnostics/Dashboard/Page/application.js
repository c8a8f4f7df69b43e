// The overview in an application: whether the servers answer it, and which locks, jobs and singletons need attention.
import { duration, el, number } from './dom.js';
import { get } from './api.js';
import { render } from './render.js';
import { fact, group, status, troubles } from './status.js';

/** The view. */
export function application(main) {
  const top = el('div', { 'aria-live': 'polite' });
  const figures = el('div', { class: 'groups' });
  main.append(top, el('h2', { text: 'Figures' }), figures);
  return {
    async refresh() {
      const [answer, found] = await Promise.all([get('overview'), troubles()]);
      if (answer.error) throw new Error(answer.error);
      render(top, status(el('h2', { text: 'This application' }), {}, found));
      render(figures,
        group('This process', [fact('Machine and process', answer.process), fact('Session', answer.session),
          fact('Session time-out', duration(answer.timeout_ms))]),
        group('Servers', [fact('Round trip', `${number(answer.round_trip_ms)} ms`),
          fact('Last zxid', answer.last_zxid)]));
    },
  };
}
