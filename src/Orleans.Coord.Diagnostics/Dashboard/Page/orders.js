// The lines at the foot of the screen: which orders are pending, and what has become of them. They lie over the view,
// so that a new line moves no button from under the pointer.
import { el } from './dom.js';
import { render } from './render.js';

const place = document.getElementById('notice');
let lines = [];
let visit = 0;

function draw() {
  render(place, lines.map((line) => el('div', { key: line.id, class: `row ${line.kind}` },
    el('p', { text: line.text }),
    line.kind === 'pending' ? null : el('button', { type: 'button', class: 'quiet end', text: 'Close',
      onclick: () => keep((one) => one !== line) }))));
}

function keep(isKept) {
  lines = lines.filter(isKept);
  draw();
}

const isPending = (line) => line.kind === 'pending';

/**
 * Gives an order, unless the same one is pending, and then has the view read again. `id` tells orders apart whose
 * pending lines read alike.
 *
 * `send` resolves to `{ error }`, to `{ text, isTrue }`, or to null if it shows its result itself. The text stays for
 * as long as `isTrue()`, which looks at the view's newest data. A line without that function says when it was true.
 */
export async function give(pending, send, id = pending) {
  if (lines.some((line) => isPending(line) && line.id === id)) return;
  const line = { id, kind: 'pending', text: `${pending}…` };
  const givenIn = visit;
  lines = [...lines.filter(isPending), line];
  draw();
  const result = await send().catch((reason) => ({ error: reason.message }));
  if (result) {
    line.isTrue = givenIn === visit && result.isTrue;
    line.text = `${result.error ? '' : '✓ '}${line.isTrue ? '' : `${new Date().toLocaleTimeString()}: `}${
      result.error ?? result.text}`;
    line.kind = result.error ? 'problem' : 'fine';
    line.endedAt = performance.now();
  }
  keep((one) => result || one !== line);
  dispatchEvent(new Event('outdated'));
}

/** Removes the lines that are no longer true. `readAt` is when the view began to read its newest data. */
export const review = (readAt) => keep((line) => !line.isTrue || line.endedAt > readAt || line.isTrue());

/** Removes all results, because the reader has left their view. */
export function leave() {
  visit += 1;
  keep(isPending);
}

/** A button that gives an order, or asks about one. It keeps its place and the focus while the order does not apply. */
export const button = (text, label, applies, act, style = 'quiet') => el('button', {
  type: 'button', class: style, text, 'aria-label': label, 'aria-disabled': applies ? false : 'true',
  // By the second click of a double click, another row may have come under the pointer.
  onclick: ({ detail }) => {
    if (applies && detail <= 1) act();
  },
});
