// The form for a new znode.
import { el } from './dom.js';
import { form } from './dialog.js';
import { toBase64 } from './data.js';
import { change } from './api.js';

const MINUTE_MS = 60000;
const choice = (id, options) => el('select', { id }, options.map(([value, text]) => el('option', { value, text })));

/** Shows the form for a new child of `path`, creates the child, and calls `open` with its path. */
export function addChild(path, open) {
  const name = el('input', { id: 'child-name', autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false',
    autofocus: true });
  const data = el('textarea', { id: 'child-data', rows: 4, spellcheck: 'false' });
  const numbered = el('input', { id: 'child-number', type: 'checkbox' });
  const access = choice('child-access', [['open', 'Everyone has all permissions'],
    ['readable', 'I have all permissions, others can read'], ['mine', 'Only I have access']]);
  const kind = choice('child-kind', [['persistent', 'Persistent: until it is deleted'],
    ['container', 'Container: until its last child is deleted'],
    ['ttl', 'Time to live: until it has not been written for']]);
  const minutes = el('input', { id: 'child-minutes', type: 'number', min: 1, step: 1, value: 60 });
  const time = el('div', { hidden: true }, el('label', { for: 'child-minutes', text: 'Minutes' }), minutes);
  const number = el('label', { class: 'check' }, numbered, ' Sequential: the server appends a number');
  kind.addEventListener('change', () => {
    time.hidden = kind.value !== 'ttl';
    number.hidden = kind.value === 'container';
    numbered.checked &&= !number.hidden;
  });
  form(`New child of ${path}`, [
    el('label', { for: 'child-name', text: 'Name' }), name,
    el('label', { for: 'child-data', text: 'Data' }), data, number,
    el('label', { for: 'child-kind', text: 'Lifetime' }), kind, time,
    el('p', { class: 'hint', text: 'This page has no session, so it cannot create ephemeral znodes. '
      + 'Use: coord create --ephemeral' }),
    el('label', { for: 'child-access', text: 'Permissions' }), access], 'Create', async () => {
    if (name.value === '' && !numbered.checked) return { error: 'Enter a name.' };
    if (name.value.includes('/')) return { error: 'A name cannot contain a slash. Create the parent first.' };
    if (kind.value === 'ttl' && !(minutes.valueAsNumber > 0)) {
      return { error: 'The time to live must be at least one minute.' };
    }
    const answer = await change(`${path === '/' ? '' : path}/${name.value}`, { action: 'create', access: access.value,
      kind: kind.value, ttl_ms: kind.value === 'ttl' ? minutes.valueAsNumber * MINUTE_MS : -1,
      sequential: numbered.checked, data: toBase64(new TextEncoder().encode(data.value)) });
    return { error: answer.error, text: `${answer.path} is created.`, next: () => open(answer.path) };
  });
}
