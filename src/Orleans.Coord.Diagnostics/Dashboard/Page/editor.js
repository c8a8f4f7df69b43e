// The form around an editor of a znode's data or access control list.
import { el, problem } from './dom.js';
import { change } from './api.js';
import { give } from './orders.js';

/**
 * Save writes what `read()` returns, unless the znode has changed since `seen`, which has its path, version and czxid.
 * The form stays open if the reader has typed more meanwhile, and a second Save follows the pending one.
 *
 * `onConflict(save)` returns what to offer if somebody else was faster. `isCurrent(seen)` says whether the view still
 * shows that version.
 */
export function editorForm({ seen, fields, extra, read, onConflict, isCurrent, close }) {
  const wrong = el('div');
  let wanted = null;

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

  async function send() {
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
    if (form.isConnected && !isUnchanged(sent)) return { text: 'Saved, but not what you have typed since.' };
    if (form.isConnected) close();
    return { text: 'Saved.', isTrue: () => isCurrent(seen) };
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
    give(`Saving ${seen.what} of ${seen.path}`, send);
  }

  const form = el('form', { class: 'fields', onsubmit: save, oninput: () => form.setAttribute('data-unsaved', '') },
    fields, wrong, el('div', { class: 'row buttons' }, extra,
      el('button', { type: 'button', class: 'quiet end', text: 'Cancel', onclick: close }),
      el('button', { type: 'submit', text: 'Save' })));
  return { form, complain, clear: () => wrong.replaceChildren() };
}
