// The tree's browser: a znode beside its siblings, with its children, data, stat and access control list.
import { bytes, count, el, moment, notice, problem } from './dom.js';
import { bytesOf, draft, fromBase64, readings, toBase64, withoutSplitEnd } from './data.js';
import { ask } from './dialog.js';
import { aclCard } from './acl.js';
import { addChild } from './create.js';
import { change, get, login } from './api.js';
import { host } from './host.js';
import { Names, to } from './names.js';

const MOST_BYTES = 65536;
const parentOf = (path) => path.slice(0, path.lastIndexOf('/')) || '/';

// The lists on the screen. One that the reader has filtered or extended keeps its place when a name in it is opened.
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

function childrenCard(answer, list) {
  const add = answer.stat.kind === 'ephemeral' || host.isReadOnly ? null
    : el('button', { type: 'button', class: 'quiet end', text: 'New child',
      onclick: () => addChild(answer.path, (path) => {
        forget();
        location.hash = to(path);
      }) });
  return el('section', { class: 'card', id: 'children' },
    el('div', { class: 'row' }, el('h3', { text: `Children (${count(answer.stat.children)})` }), add), list?.element);
}

function formats(names, choose) {
  const buttons = names.map((name) => el('button', { type: 'button', text: name, onclick: () => choose(name) }));
  return {
    element: el('div', { class: 'choices', role: 'group', 'aria-label': 'Format' }, buttons),
    mark: (name) => buttons.forEach((one) => one.setAttribute('aria-pressed', String(one.textContent === name))),
  };
}

// Another client changed the znode first. The page shows that version before it can be overwritten.
function conflict(answer, save) {
  const box = el('div');
  const look = async () => {
    const now = await get('znode', { path: answer.path }).catch((reason) => ({ error: reason.message }));
    if (!now.stat) {
      box.replaceChildren(problem(now.error));
      return;
    }
    const theirs = now.data === undefined ? now.error : Object.values(readings(fromBase64(now.data)))[0];
    box.replaceChildren(el('p', { class: 'hint', text: `Current data, version ${count(now.stat.version)}:` }),
      el('pre', { tabindex: '0', 'aria-label': 'Current data', text: theirs }),
      el('div', { class: 'row buttons' }, el('button', { type: 'button', class: 'danger', text: 'Overwrite it',
        onclick: (event) => {
          answer.stat = now.stat;
          save(event);
        } })));
  };
  box.append(el('div', { class: 'row' }, el('p', { class: 'hint', text: 'Your text is kept here.' }),
    el('button', { type: 'button', class: 'quiet', text: 'Show the current version', onclick: look })));
  return box;
}

function editor(answer, data, format, done) {
  const text = el('textarea', { 'aria-label': 'New data', rows: 14, spellcheck: 'false' });
  text.value = draft(data, format);
  const wrong = el('div');
  let current = format;
  // Text that nobody has touched stands for the exact bytes, which its format may lay out differently.
  let untouched = text.value;
  let bytesNow = data;
  const read = () => (text.value === untouched ? bytesNow : bytesOf(text.value, current, data));
  const names = formats(['JSON', 'Text', 'Hex'], (name) => {
    try {
      const now = read();
      const next = draft(now, name);
      if (next === undefined) throw new Error(`This is not ${name === 'JSON' ? 'JSON' : 'text'}.`);
      text.value = next;
      [current, untouched, bytesNow] = [name, text.value, now];
      names.mark(name);
      wrong.replaceChildren();
    } catch (error) {
      wrong.replaceChildren(problem(error.message));
    }
  });
  names.mark(format);
  async function save(event) {
    event.preventDefault();
    try {
      const { version, czxid } = answer.stat;
      const result = await change(answer.path, { action: 'set', version, czxid, data: toBase64(read()) });
      if (!result.error) {
        done('Saved.');
        return;
      }
      wrong.replaceChildren(problem(result.error), result.code === 'BadVersion' ? conflict(answer, save) : '');
    } catch (error) {
      wrong.replaceChildren(problem(error.message));
    }
  }
  return { text, element: el('form', { class: 'fields', onsubmit: save }, names.element, text, wrong,
    el('div', { class: 'row buttons' },
      el('button', { type: 'button', class: 'quiet', text: 'Cancel', onclick: () => done('') }),
      el('button', { type: 'submit', text: 'Save' }))) };
}

function dataCard(answer, done) {
  const data = fromBase64(answer.data);
  const isCut = answer.data_length > MOST_BYTES;
  const all = readings(isCut ? withoutSplitEnd(data) : data);
  const shown = el('pre', { tabindex: '0', 'aria-label': 'Data' });
  let format = Object.keys(all)[0];
  const names = formats(Object.keys(all), (name) => {
    format = name;
    shown.textContent = all[name];
    names.mark(name);
  });
  shown.textContent = all[format];
  names.mark(format);
  const body = el('div', {}, answer.data_length === 0 ? el('p', { class: 'hint', text: 'Empty.' })
    : [names.element, shown]);
  const edit = el('button', { type: 'button', class: 'quiet end', text: 'Edit', onclick: () => {
    const open = editor({ ...answer }, data, answer.data_length === 0 ? 'Text' : format, done);
    body.replaceChildren(open.element);
    edit.hidden = true;
    document.querySelector('.notice').replaceChildren();
    open.text.focus();
  } });
  return el('section', { class: 'card' },
    el('div', { class: 'row' }, el('h3', { text: 'Data' }), el('span', { class: 'hint',
      text: isCut ? `${bytes(answer.data_length)}, the first 64 KiB are shown` : bytes(answer.data_length) }),
    isCut ? el('span', { class: 'hint end', text: `Too long to edit here: coord edit ${answer.path}` })
      : host.isReadOnly ? null : edit), body);
}

function stat(of) {
  const rows = [
    ['Ephemeral', of.kind === 'ephemeral' ? 'yes' : 'no'], ['Owner', of.owner], ['Version', count(of.version)],
    ['Created', moment(of.ctime)], ['Changed', moment(of.mtime)], ['czxid', of.czxid], ['mzxid', of.mzxid],
    ['pzxid', of.pzxid], ['cversion', count(of.cversion)], ['aversion', count(of.aversion)]];
  return el('section', { class: 'card' }, el('h3', { text: 'Stat' }), el('dl', { class: 'pairs' },
    rows.filter(([, value]) => value !== null).map(([name, value]) => el('div', {}, el('dt', { text: name }),
      el('dd', {}, value)))));
}

const CLUSTER_DATA = /^(\/orleans|\/zookeeper\/(orleans|quota|config\/grid(-status)?))(\/|$)/;

// A part of the view. It is drawn again only when what it shows has changed, and never while its editor is open.
function part() {
  const element = el('div', { class: 'part', hidden: true, oninput: ({ target }) => {
    target.form?.setAttribute('data-unsaved', '');
  } });
  let shown = null;
  return {
    element,
    show(facts, draw) {
      if (shown === JSON.stringify(facts) || element.querySelector('form')) return;
      shown = JSON.stringify(facts);
      element.replaceChildren(draw() ?? '');
      element.hidden = element.childElementCount === 0;
    },
    close() {
      shown = null;
      element.querySelector('form')?.remove();
    },
  };
}

/** The view. */
export function tree(main, { path, state }) {
  const field = el('input', { id: 'goto', value: path, spellcheck: 'false', autocapitalize: 'off' });
  const said = notice();
  const body = el('div', { class: 'columns' });
  const remove = ({ version, czxid }) => ask(`Delete ${path}?`, 'Its data cannot be restored.', 'Delete it', 'Keep it',
    async () => {
      const result = await change(path, { action: 'delete', version, czxid })
        .catch((reason) => ({ error: reason.message }));
      if (result.error) {
        said.wrong(result.error);
      } else {
        forget();
        [data, acl].forEach((one) => one.close());
        location.hash = to(parentOf(path));
      }
    });

  const [trouble, family, data, facts, acl, removal] = Array.from({ length: 6 }, part);
  const parent = path === '/' || !path.startsWith('/') ? null : parentOf(path);
  const before = kept.who === who() ? kept.lists : [];
  const siblings = parent === null ? null
    : before.find((one) => one.path === parent && one.isUsed) ?? new Names(parent);
  const children = new Names(path);
  kept = { who: who(), lists: [siblings, children].filter((list) => list !== null) };
  body.classList.toggle('alone', siblings === null);
  body.append(el('div', {},
    CLUSTER_DATA.test(path) ? problem('This is the cluster\'s own data. A change can break the cluster.') : null,
    [trouble, family, data, facts, acl, removal].map((one) => one.element)));
  if (siblings) {
    body.append(el('nav', { class: 'card', id: 'siblings', 'aria-label': 'Siblings' },
      el('h3', {}, 'In ', el('a', { class: 'path', href: to(parent), text: parent })), siblings.element));
  }

  const closing = (one) => async (news) => {
    one.close();
    // If this fails, the next regular refresh says why.
    await load().catch(() => {});
    if (news) said.fine(news);
    else said.clear();
  };

  let round = 0;
  let listedAt = null;
  async function load() {
    round += 1;
    const mine = round;
    const answer = await get('znode', { path });
    if (!body.isConnected || mine !== round) return;
    state.textContent = '';
    const of = answer.stat;
    const isReadable = !answer.error;
    const canDelete = !host.isReadOnly && !/^\/(zookeeper(\/|$)|$)/.test(path) && of?.children === 0;
    trouble.show(answer.error, () => (isReadable ? null : problem(of ? answer.error : `${path}: ${answer.error}`)));
    family.show([isReadable, of?.children, of?.kind],
      () => (isReadable ? childrenCard(answer, of.children > 0 ? children : null) : null));
    data.show([isReadable, of?.mzxid], () => (isReadable ? dataCard(answer, closing(data)) : null));
    facts.show([of], () => of && stat(of));
    acl.show([answer.acl, of?.aversion, of?.czxid], () => aclCard(answer, closing(acl)));
    removal.show([canDelete, of?.mzxid], () => (!canDelete ? null
      : el('button', { type: 'button', class: 'danger', text: 'Delete this znode', onclick: () => remove(of) })));

    // A list that the reader has filtered or extended keeps its place.
    const isFirst = listedAt === null;
    if (siblings && isFirst) {
      siblings.current = of ? path.slice(path.lastIndexOf('/') + 1) : null;
      if (siblings.isUsed) siblings.draw();
      else siblings.load(true);
    }
    if (isReadable && of.children > 0 && listedAt !== of.pzxid && !children.isUsed) children.load(true);
    listedAt = of?.pzxid ?? '';
    kept.lists.filter((list) => list.hasFailed).forEach((list) => list.load(true));
  }

  main.append(el('h2', { text: 'Tree' }), el('form', { class: 'goto',
    onsubmit: (event) => {
      event.preventDefault();
      forget();
      location.hash = to(field.value.trim() || '/');
    },
  }, el('label', { for: 'goto', text: 'Path' }), field, el('button', { type: 'submit', text: 'Open' })),
  crumbs(path), said.element, body);
  return { refresh: load, isUnsaved: () => body.querySelector('form[data-unsaved]') !== null };
}
