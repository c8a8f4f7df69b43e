// Dialogs. Escape closes them, and the focus returns to where it was.
import { el, problem } from './dom.js';
import { give } from './orders.js';

const DOUBLE_TAP_MS = 500;
const FINGER_PX = 30;
let dialogs = 0;

// A dialog is gone by the second half of a double tap, which would then hit whatever lay beneath its button.
function spareWhatIsBeneath(first) {
  if (first.detail === 0 || !first.target.closest('button')) return;
  addEventListener('click', (next) => {
    const isNear = Math.hypot(next.clientX - first.clientX, next.clientY - first.clientY) < FINGER_PX;
    if (next.detail === 0 || !isNear) return;
    next.preventDefault();
    next.stopPropagation();
  }, { capture: true, signal: AbortSignal.timeout(DOUBLE_TAP_MS) });
}

function open(title, ...content) {
  dialogs += 1;
  const id = `dialog-title-${dialogs}`;
  const dialog = el('dialog', { 'aria-labelledby': id, onclick: spareWhatIsBeneath },
    el('h3', { id, text: title }), ...content);
  dialog.addEventListener('close', () => dialog.remove());
  document.getElementById('main').append(dialog);
  dialog.showModal();
  return dialog;
}

/** Asks for confirmation. The safe answer has the focus. */
export function ask(title, text, yes, no, action) {
  const dialog = open(title, el('p', { text }), el('div', { class: 'row buttons' },
    el('button', { type: 'button', class: 'quiet', text: no, autofocus: true, onclick: () => dialog.close() }),
    el('button', { type: 'button', class: 'danger', text: yes, onclick: () => {
      dialog.close();
      action();
    } })));
}

/**
 * A form. `action` resolves to `{ error }` or to `{ text, next }`. After a success the form closes, and calls `next`.
 * What has been sent cannot be taken back. If the reader closes the form meanwhile, the foot of the page tells the end.
 */
export function form(title, fields, yes, action) {
  const wrong = el('div');
  const inputs = el('fieldset', { class: 'fields' }, fields);
  const submit = el('button', { type: 'submit', text: yes });
  const cancel = el('button', { type: 'button', class: 'quiet', text: 'Cancel', onclick: () => dialog.close() });
  let pending = null;
  const whole = el('form', {
    class: 'fields',
    oninput: () => whole.setAttribute('data-unsaved', ''),
    onsubmit: async (event) => {
      event.preventDefault();
      if (pending) return;
      // What is typed from now on would not be sent.
      [inputs.disabled, submit.textContent, cancel.textContent] = [true, `${yes}…`, 'Close, and let it finish'];
      submit.focus();
      pending = action().catch((reason) => ({ error: reason.message }));
      const { error, next } = await pending;
      if (!dialog.open || !dialog.isConnected) return;
      [pending, inputs.disabled, submit.textContent, cancel.textContent] = [null, false, yes, 'Cancel'];
      if (error) {
        wrong.replaceChildren(problem(error));
        return;
      }
      whole.removeAttribute('data-unsaved');
      dialog.close();
      next();
    },
  }, inputs, wrong, el('div', { class: 'row buttons' }, cancel, submit));
  const dialog = open(title, whole);
  const id = dialog.getAttribute('aria-labelledby');
  dialog.addEventListener('close', () => pending && give(title, () => pending, id));
}
