// The tree's browser: a znode beside its siblings, with its children, data, stat and access control list.
import { bytes, count, el, moment, problem, to } from './dom.js';
import { bytesOf, draft, fromBase64, readings, toBase64, withoutSplitEnd } from './data.js';
import { ask } from './dialog.js';
import { aclCard, aclEditor } from './acl.js';
import { addChild } from './create.js';
import { change, get, login } from './api.js';
import { editorForm } from './editor.js';
import { host } from './host.js';
import { Names } from './names.js';
import { button, give } from './orders.js';
import { render } from './render.js';

const MOST_BYTES = 65536;
const parentOf = (path) => path.slice(0, path.lastIndexOf('/')) || '/';

// The lists on the screen. A list keeps its filter and its place when a name in it is opened.
let kept = { who: null, lists: [] };
const who = () => `${login.token} ${login.identity}`;
const forget = () => {
  kept.lists = [];
};

function crumbs(path) {
  const names = path === '/' ? [] : path.slice(1).split('/');
  const links = [el('a', { href: to('/'), 'aria-label': 'Root', text: '/' }), ...names.map((name, i) => el('a', {
    href: to(`/${names.slice(0, i + 1).join('/')}`), text: name,
    'aria-current': i === names.length - 1 ? 'location' : false }))];
  return el('nav', { class: 'crumbs', 'aria-label': 'Path' }, el('ol', {}, links.map((link) => el('li', {}, link))));
}

const childrenHead = ({ path, stat: of }) => [
  el('h3', { text: `Children (${count(of.children)})` }),
  of.kind === 'ephemeral' || host.isReadOnly ? null : el('button', { type: 'button', class: 'quiet end',
    text: 'New child',
    onclick: () => addChild(path, (child) => {
      forget();
      location.hash = to(child);
    }) })];

const formats = (names, chosen, choose) => el('div', { class: 'choices', role: 'group', 'aria-label': 'Format' },
  names.map((name) => el('button', { type: 'button', text: name, 'aria-pressed': String(name === chosen),
    onclick: () => choose(name) })));

// Another client changed the znode first. The page shows that version before it can be overwritten.
function conflict(seen, save) {
  const box = el('div');
  const look = async () => {
    const now = await get('znode', { path: seen.path }).catch((reason) => ({ error: reason.message }));
    if (!now.stat) {
      render(box, problem(now.error));
      return;
    }
    const theirs = now.data === undefined ? now.error : Object.values(readings(fromBase64(now.data)))[0];
    render(box, el('p', { class: 'hint', text: `Current data, version ${count(now.stat.version)}:` }),
      el('pre', { tabindex: '0', 'aria-label': 'Current data', text: theirs }),
      el('div', { class: 'row buttons' }, el('button', { type: 'button', class: 'danger', text: 'Overwrite it',
        onclick: (event) => {
          Object.assign(seen, { version: now.stat.version, czxid: now.stat.czxid });
          save(event);
        } })));
  };
  box.append(el('div', { class: 'row' }, el('p', { class: 'hint', text: 'Your text is kept here.' }),
    el('button', { type: 'button', class: 'quiet', text: 'Show the current version', onclick: look })));
  return box;
}

function dataEditor(seen, data, format, isCurrent, close) {
  const text = el('textarea', { 'aria-label': 'New data', rows: 14, spellcheck: 'false' });
  const choices = el('div');
  let now;
  // Text that nobody has touched stands for the exact bytes.
  const read = () => (text.value === now.untouched ? now.data : bytesOf(text.value, now.format, now.data));
  const editor = editorForm({ seen, fields: [choices, text], read: () => ({ action: 'set', data: toBase64(read()) }),
    onConflict: (save) => conflict(seen, save), isCurrent, close });
  function show(name, getData) {
    try {
      const next = draft(getData(), name);
      if (next === undefined) throw new Error(`This is not ${name === 'JSON' ? 'JSON' : 'text'}.`);
      now = { format: name, data: getData() };
      text.value = next;
      now.untouched = text.value;
      render(choices, formats(['JSON', 'Text', 'Hex'], name, (other) => show(other, read)));
      editor.clear();
    } catch (error) {
      editor.complain(error.message);
    }
  }
  show(format, () => data);
  return editor.form;
}

function dataCard(answer, chosen, choose, edit) {
  const data = fromBase64(answer.data);
  const isCut = answer.data_length > MOST_BYTES;
  const all = readings(isCut ? withoutSplitEnd(data) : data);
  const format = chosen in all ? chosen : Object.keys(all)[0];
  return el('section', { class: 'card' },
    el('div', { class: 'row' }, el('h3', { text: 'Data' }), el('span', { class: 'hint',
      text: isCut ? `${bytes(answer.data_length)}, the first 64 KiB are shown` : bytes(answer.data_length) }),
    isCut ? el('span', { class: 'hint end', text: `Too long to edit here: coord edit ${answer.path}` })
      : host.isReadOnly ? null
        : el('button', { type: 'button', class: 'quiet end', text: 'Edit', onclick: () => edit(data, format) })),
    answer.data_length === 0 ? el('p', { class: 'hint', text: 'Empty.' })
      : [formats(Object.keys(all), format, choose),
        el('pre', { tabindex: '0', 'aria-label': 'Data', text: all[format] })]);
}

function stat(of) {
  const rows = [
    ['Ephemeral', of.kind === 'ephemeral' ? 'yes' : 'no'], ['Owner', of.owner], ['Version', count(of.version)],
    ['Created', moment(of.ctime)], ['Changed', moment(of.mtime)], ['czxid', of.czxid], ['mzxid', of.mzxid],
    ['pzxid', of.pzxid], ['cversion', count(of.cversion)], ['aversion', count(of.aversion)]];
  return el('section', { class: 'card' }, el('h3', { text: 'Stat' }), el('dl', { class: 'pairs' },
    rows.filter(([, value]) => value !== null).map(([name, value]) => el('div', { key: name }, el('dt', { text: name }),
      el('dd', {}, value)))));
}

const CLUSTER_DATA = /^(\/orleans|\/zookeeper\/(orleans|quota|config\/grid(-status)?))(\/|$)/;

const remove = (path, { version, czxid }, done) => ask(`Delete ${path}?`, 'Its data cannot be restored.', 'Delete it',
  'Keep it', () => give(`Deleting ${path}`, async () => {
    const result = await change(path, { action: 'delete', version, czxid });
    return result.error ? result : done();
  }));

/** The view. */
export function tree(main, { filter }) {
  const path = filter || '/';
  const field = el('input', { id: 'goto', value: path, spellcheck: 'false', autocapitalize: 'off' });
  const [trouble, data, facts, acl, removal] = Array.from({ length: 5 }, () => el('div', { class: 'part' }));
  const parent = path === '/' || !path.startsWith('/') ? null : parentOf(path);
  const before = kept.who === who() ? kept.lists : [];
  const siblings = parent === null ? null : before.find((one) => one.path === parent) ?? new Names(parent);
  const children = new Names(path);
  siblings?.keepFilterAs('siblings');
  children.keepFilterAs('children');
  kept = { who: who(), lists: [siblings, children].filter((list) => list !== null) };
  const head = el('div', { class: 'row' });
  const family = el('section', { class: 'card', id: 'children', hidden: true }, head, children.element);
  const body = el('div', { class: siblings ? 'columns' : 'columns alone' },
    el('div', {},
      CLUSTER_DATA.test(path) ? problem('This is the cluster\'s own data. A change can break the cluster.') : null,
      trouble, family, data, facts, acl, removal),
    siblings && el('nav', { class: 'card', id: 'siblings', 'aria-label': 'Siblings' },
      el('h3', {}, 'In ', el('a', { class: 'path', href: to(parent), text: parent })), siblings.element));
  let answer = null;
  let format = null;
  // The version of the data that the reader sees. An open editor hides newer ones, so Delete must not remove those.
  let seen = null;

  const isEditing = (part) => part.querySelector('form') !== null;
  function edit(part, title, makeForm) {
    const form = makeForm(() => {
      part.replaceChildren();
      draw();
      part.querySelector('button')?.focus({ preventScroll: true });
    });
    part.replaceChildren(el('section', { class: 'card' }, el('h3', { text: title }), form));
    form.querySelector('textarea, select')?.focus();
  }

  const isAt = (name) => ({ version, czxid }) => answer.stat?.[name] === version && answer.stat.czxid === czxid;
  const editData = (now, as) => edit(data, 'Data', (close) => dataEditor(seen, now, as, isAt('version'), close));
  const editList = (title) => edit(acl, title, (close) => aclEditor(answer, isAt('aversion'), close));
  function choose(name) {
    format = name;
    draw();
  }

  function leaveDeleted() {
    if (!body.isConnected) return { text: `${path} is deleted.` };
    [data, acl].forEach((part) => part.replaceChildren());
    location.hash = to(parent);
    return null;
  }

  function draw() {
    const { stat: of, error } = answer;
    render(trouble, error ? problem(of ? error : `${path}: ${error}`) : null);
    family.hidden = Boolean(error);
    render(head, error ? null : childrenHead(answer));
    if (!isEditing(data)) {
      seen = of && { what: 'the data', path, version: of.version, czxid: of.czxid };
      render(data, error ? null : dataCard(answer, format, choose, editData));
    }
    render(facts, of && stat(of));
    if (!isEditing(acl)) render(acl, aclCard(answer, editList));
    const canDelete = !host.isReadOnly && !/^\/(zookeeper(\/|$)|$)/.test(path) && of?.children === 0;
    render(removal,
      canDelete ? button('Delete this znode', false, true, () => remove(path, seen, leaveDeleted), 'danger') : null);
  }

  main.append(el('h2', { text: 'Tree' }), el('form', { class: 'goto',
    onsubmit: (event) => {
      event.preventDefault();
      forget();
      location.hash = to(field.value.trim() || '/');
    },
  }, el('label', { for: 'goto', text: 'Path' }), field, el('button', { type: 'submit', text: 'Open' })),
  crumbs(path), body);
  return {
    async refresh() {
      const next = await get('znode', { path });
      if (!body.isConnected) return;
      const name = next.stat ? path.slice(path.lastIndexOf('/') + 1) : null;
      if (siblings && (answer === null || siblings.current !== name)) siblings.mark(name);
      answer = next;
      draw();
      siblings?.follow();
      if (!answer.error && children.pzxid !== answer.stat.pzxid) children.follow();
    },
  };
}
