// Dialogs. Escape closes them, and the focus returns to where it was.
import { el, problem } from './dom.js';

function open(title, ...content) {
  const dialog = el('dialog', { 'aria-labelledby': 'dialog-title' },
    el('h3', { id: 'dialog-title', text: title }), ...content);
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

/** A form. `action` returns an error message, or null if the form can close. */
export function form(title, fields, yes, action) {
  const wrong = el('div');
  const inputs = el('fieldset', { class: 'fields' }, fields);
  const submit = el('button', { type: 'submit', text: yes });
  const dialog = open(title, el('form', {
    class: 'fields',
    onsubmit: async (event) => {
      event.preventDefault();
      if (inputs.disabled) return;
      // What is typed from now on would not be sent.
      [inputs.disabled, submit.textContent] = [true, `${yes}…`];
      submit.focus();
      const error = await action().catch((reason) => reason.message);
      [inputs.disabled, submit.textContent] = [false, yes];
      if (error) wrong.replaceChildren(problem(error));
      else dialog.close();
    },
  }, inputs, wrong, el('div', { class: 'row buttons' },
    el('button', { type: 'button', class: 'quiet', text: 'Cancel', onclick: () => dialog.close() }), submit)));
}
