// What the views of locks, jobs, singletons and sessions share: a filter that the server applies, and a list of cards.
import { count, duration, el } from './dom.js';
import { keepInAddress } from './address.js';
import { get } from './api.js';
import { render } from './render.js';

const TYPING_MS = 200;
const NOTABLE_AGE_MS = 3000;

/** A link to a view with that filter. */
export const filtered = (view, filter) => `#${view}=${encodeURIComponent(filter)}`;

function summary({ total, matches, shown, age_ms: age, notes }, filter) {
  const found = filter ? `${count(matches)} of ${count(total)} match.`
    : total === 0 && notes.length === 0 ? 'There are none.' : `${count(total)} in all.`;
  return [el('span', { role: 'status', text: [found, shown < matches ? `The first ${count(shown)} are shown.` : null,
    ...notes].filter((part) => part !== null).join(' ') }),
  el('span', { class: 'age', text: age > NOTABLE_AGE_MS ? `Counted ${duration(age)} ago` : '' })];
}

/**
 * A view of the endpoint `name`. `draw(answer)` returns the cards, and `above(answer)` what stands before them.
 * The view's property `answer` is the newest one.
 */
export function listView(main, { name, title, hint, placeholder, filter, above, draw }) {
  let timer = 0;
  const field = el('input', { type: 'search', placeholder, 'aria-label': `Filter ${name}`, value: filter,
    spellcheck: 'false', autocapitalize: 'off',
    oninput: () => {
      clearTimeout(timer);
      list.classList.add('old');
      timer = setTimeout(() => {
        if (!field.isConnected) return;
        keepInAddress(name, field.value.trim());
        dispatchEvent(new Event('outdated'));
      }, TYPING_MS);
    } });
  const [counts, top] = [el('p', { class: 'hint counts' }), el('div')];
  const list = el('ul', { class: `plain ${name}` });
  main.append(el('h2', { text: title }), el('p', { class: 'hint', text: hint }), field, counts, top, list);
  return {
    async refresh() {
      const asked = field.value.trim();
      const answer = await get(name, { filter: asked });
      if (answer.error) throw new Error(answer.error);
      this.answer = answer;
      render(counts, summary({ ...answer, shown: answer[name].length }, asked));
      render(top, above?.(answer));
      render(list, draw(answer));
      list.classList.toggle('old', asked !== field.value.trim());
    },
  };
}
