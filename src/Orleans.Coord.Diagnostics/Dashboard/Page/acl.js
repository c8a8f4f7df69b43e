// A znode's access control list, and its editor.
import { el, table } from './dom.js';
import { editorForm } from './editor.js';
import { host } from './host.js';

const PERMISSIONS = ['Read', 'Write', 'Create', 'Delete', 'Admin'];
// What the id says; `null` if it has no known meaning.
const SCHEMES = { world: null, auth: null, digest: 'user:hash', ip: '10.0.0.0/8', x509: 'CN=name', sasl: 'name' };

// A name, and a hash of SHA-1 or of 256 bits in base64. A password in its place would lock everybody out.
const DIGEST = /^[^:]+:([A-Za-z0-9+/]{27}|[A-Za-z0-9+/]{43})=$/;

const has = (entry, permission) => entry.permissions === 'All' || entry.permissions.split(', ').includes(permission);

function row(entry, remove) {
  const names = Object.keys(SCHEMES);
  const scheme = el('select', { 'aria-label': 'Scheme' },
    (names.includes(entry.scheme) ? names : [...names, entry.scheme]).map((name) => el('option', { text: name })));
  scheme.value = entry.scheme;
  const id = el('input', { 'aria-label': 'Id', value: entry.id, autocomplete: 'off', autocapitalize: 'off',
    spellcheck: 'false' });
  const boxes = PERMISSIONS.map((name) => el('input', { type: 'checkbox', checked: has(entry, name) }));
  const show = () => {
    const hint = SCHEMES[scheme.value];
    id.disabled = hint === null;
    id.placeholder = scheme.value === 'auth' ? 'you' : hint ?? '';
    if (id.disabled) id.value = scheme.value === 'world' ? 'anyone' : '';
    else if (id.value === 'anyone') id.value = '';
  };
  scheme.addEventListener('change', show);
  show();
  return {
    element: el('div', { role: 'group', 'aria-label': 'Entry' }, scheme, id,
      el('div', { class: 'row' }, PERMISSIONS.map((name, i) => el('label', { class: 'check' }, boxes[i], name)),
        el('button', { type: 'button', class: 'quiet end', text: 'Remove', onclick: remove }))),
    read: () => ({ scheme: scheme.value, id: id.value.trim(),
      permissions: PERMISSIONS.filter((_, i) => boxes[i].checked).join(', ') || 'None' }),
  };
}

/** The editor of the list that `answer` has. */
export function aclEditor(answer, isCurrent, close) {
  const rows = [];
  const list = el('div', { class: 'plain entries' });
  const changed = () => list.dispatchEvent(new Event('input', { bubbles: true }));
  const add = (entry) => {
    const one = row(entry, () => {
      rows.splice(rows.indexOf(one), 1);
      one.element.remove();
      changed();
    });
    rows.push(one);
    list.append(one.element);
    changed();
    return one;
  };
  answer.acl.forEach(add);
  return editorForm({
    seen: { what: 'the list', path: answer.path, version: answer.stat.aversion, czxid: answer.stat.czxid },
    fields: [list, el('p', { class: 'hint', text: 'The scheme auth stands for your own login. Users with the '
      + 'permission Admin can change this list. If nobody has it, only the super user can.' })],
    extra: el('button', { type: 'button', class: 'quiet', text: 'Add an entry',
      onclick: () => add({ scheme: 'auth', id: '', permissions: 'All' }).element.querySelector('select').focus() }),
    read() {
      const acl = rows.map((one) => one.read());
      if (acl.some((entry) => entry.scheme === 'digest' && !DIGEST.test(entry.id))) {
        throw new Error('The id of a digest is user:hash, not user:password. To add a user by the password, log in as '
          + 'that user, and choose the scheme auth.');
      }
      return { action: 'list', acl };
    },
    onConflict: () => el('button',
      { type: 'button', class: 'quiet', text: 'Show the current version', onclick: close }),
    isCurrent,
    close,
  }).form;
}

/** The card; null if the user may not see the list. */
export function aclCard({ acl }, edit) {
  const name = 'Access control list';
  return acl && el('section', { class: 'card' },
    el('div', { class: 'row' }, el('h3', { text: name }), host.isReadOnly ? null
      : el('button', { type: 'button', class: 'quiet end', text: 'Edit', 'aria-label': `Edit the ${name}`,
        onclick: () => edit(name) })),
    table(name, ['Scheme', 'Id', 'Permissions'],
      acl.map(({ scheme, id, permissions }) => ({ key: `${scheme}:${id}`, cells: [scheme, id, permissions] }))));
}
