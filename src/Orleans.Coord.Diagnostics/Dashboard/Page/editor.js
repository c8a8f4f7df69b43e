// The form around an editor of a znode's data or access control list.
import { el, problem } from './dom.js';
import { change } from './api.js';
import { give } from './orders.js';

// By its title, the newest save that is on its way. Its editor may have been closed, and another one opened.
const sending = new Map();
let editors = 0;

/**
 * Save writes what `read()` returns, unless the znode has changed since `seen`, which has its path, version and czxid.
 * The form stays open if the reader has typed more meanwhile, and a second Save follows the pending one.
 *
 * `onConflict(save)` returns what to offer if somebody else was faster. `isCurrent(seen)` says whether the view still
 * shows that version.
 */
export function editorForm({ seen, fields, extra, read, onConflict, isCurrent, close }) {
  const wrong = el('div');
  const title = `Saving ${seen.what} of ${seen.path}`;
  editors += 1;
  const id = `editor ${editors}`;
  let wanted = null;
  // The save of an editor that was closed before its answer came. This one builds on it.
  const earlier = sending.get(title);

  function complain(text, more = '') {
    wrong.replaceChildren(problem(text), more);
    wrong.scrollIntoView({ block: 'nearest' });
  }

  function isUnchanged(sent) {
    try {
      return JSON.stringify(read()) === sent;
    } catch {
      return false;
    }
  }

  async function write() {
    await earlier?.done;
    if (earlier?.seen.czxid === seen.czxid && earlier.from <= seen.version) {
      seen.version = Math.max(seen.version, earlier.seen.version);
    }
    let sent = null;
    while (sent !== wanted) {
      sent = wanted;
      const result = await change(seen.path, { ...JSON.parse(sent), version: seen.version, czxid: seen.czxid });
      if (result.error) {
        if (!form.isConnected) return result;
        complain(result.error, result.code === 'BadVersion' ? onConflict(save) : '');
        return null;
      }
      seen.version += 1;
    }
    const isOtherUnsaved = () => [...document.querySelectorAll('form[data-unsaved]')]
      .some((other) => other.dataset.saves === title);
    if (form.isConnected ? !isUnchanged(sent) : isOtherUnsaved()) {
      return { text: 'Saved, but not what you have typed since.' };
    }
    if (form.isConnected) close();
    return { text: 'Saved.', isTrue: () => isCurrent(seen) };
  }

  async function send() {
    const mine = { seen, from: Math.min(seen.version, earlier?.from ?? Infinity) };
    const written = write();
    mine.done = written.catch(() => null);
    sending.set(title, mine);
    try {
      const result = await written;
      // A later save replaces this one, and tells its own result.
      return sending.get(title) === mine ? result : null;
    } finally {
      if (sending.get(title) === mine) sending.delete(title);
    }
  }

  function save(event) {
    event.preventDefault();
    try {
      wanted = JSON.stringify(read());
    } catch (error) {
      complain(error.message);
      return;
    }
    wrong.replaceChildren();
    give(title, send, id);
  }

  const form = el('form', { class: 'fields', 'data-saves': title, onsubmit: save,
    oninput: () => form.setAttribute('data-unsaved', '') },
  fields, wrong, el('div', { class: 'row buttons' }, extra,
      el('button', { type: 'button', class: 'quiet end', text: 'Cancel', onclick: close }),
      el('button', { type: 'submit', text: 'Save' })));
  return { form, complain, clear: () => wrong.replaceChildren() };
}
