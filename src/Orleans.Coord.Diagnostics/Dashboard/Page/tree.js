// The tree's browser: a znode beside its siblings, with its children, data, stat and access control list.
import { bytes, count, el, moment, problem } from './dom.js';
import { bytesOf, draft, fromBase64, readings, toBase64 } from './data.js';
import { ask } from './dialog.js';
import { aclCard } from './acl.js';
import { addChild } from './create.js';
import { change, get, login } from './api.js';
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
  const add = answer.stat.kind === 'ephemeral' ? null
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
    const now = await get('znode', { path: answer.path });
    if (!now.stat) {
      box.replaceChildren(problem('The znode was deleted.'));
      return;
    }
    const theirs = now.data === undefined ? now.error : Object.values(readings(fromBase64(now.data)))[0];
    box.replaceChildren(el('p', { class: 'hint', text: `Current data, version ${count(now.stat.version)}:` }),
      el('pre', { tabindex: '0', 'aria-label': 'Current data', text: theirs }),
      el('div', { class: 'row buttons' }, el('button', { type: 'button', class: 'danger', text: 'Overwrite it',
        onclick: (event) => {
          answer.stat.version = now.stat.version;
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
  const names = formats(['JSON', 'Text', 'Hex'], (name) => {
    try {
      const now = bytesOf(text.value, current, data);
      const next = draft(now, name);
      if (next === undefined) throw new Error(`This is not ${name === 'JSON' ? 'JSON' : 'text'}.`);
      text.value = next;
      current = name;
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
      const wish = { action: 'set', version: answer.stat.version, data: toBase64(bytesOf(text.value, current, data)) };
      const result = await change(answer.path, wish);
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

function dataCard(answer, reload) {
  const data = fromBase64(answer.data);
  const all = readings(data);
  const isCut = answer.data_length > MOST_BYTES;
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
    const open = editor(answer, data, answer.data_length === 0 ? 'Text' : format, reload);
    body.replaceChildren(open.element);
    edit.hidden = true;
    document.getElementById('said').replaceChildren();
    open.text.focus();
  } });
  return el('section', { class: 'card' },
    el('div', { class: 'row' }, el('h3', { text: 'Data' }), el('span', { class: 'hint',
      text: isCut ? `${bytes(answer.data_length)}, the first 64 KiB are shown` : bytes(answer.data_length) }),
    isCut ? el('span', { class: 'hint end', text: `Too long to edit here: coord edit ${answer.path}` }) : edit), body);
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

/** The view. It reads each znode once, so that the text does not change while somebody reads it. */
export function tree(main, { path, state }) {
  const field = el('input', { id: 'goto', value: path, spellcheck: 'false', autocapitalize: 'off' });
  const said = el('div', { id: 'said', role: 'status' });
  const body = el('div', { class: 'columns' });
  const say = (text) => said.replaceChildren(text ? el('p', { class: 'fine', text: `✓ ${text}` }) : '');
  const remove = (answer) => ask(`Delete ${path}?`, 'Its data cannot be restored.', 'Delete it', 'Keep it',
    async () => {
      const result = await change(path, { action: 'delete', version: answer.stat.version })
        .catch((reason) => ({ error: reason.message }));
      if (result.error) {
        said.replaceChildren(problem(result.error));
      } else {
        forget();
        location.hash = to(parentOf(path));
      }
    });

  const own = el('div');
  const parent = path === '/' || !path.startsWith('/') ? null : parentOf(path);
  const before = kept.who === who() ? kept.lists : [];
  const siblings = parent === null ? null
    : before.find((one) => one.path === parent && one.isUsed) ?? new Names(parent);
  kept = { who: who(), lists: siblings ? [siblings] : [] };
  body.classList.toggle('alone', siblings === null);
  body.append(own);
  if (siblings) {
    body.append(el('nav', { class: 'card', id: 'siblings', 'aria-label': 'Siblings' },
      el('h3', {}, 'In ', el('a', { class: 'path', href: to(parent), text: parent })), siblings.element));
  }

  async function load(news = '') {
    const answer = await get('znode', { path });
    if (!body.isConnected) return;
    state.textContent = '';
    say(news);
    const children = answer.stat?.children > 0 && !answer.error ? new Names(path) : null;
    kept.lists = [siblings, children].filter((list) => list !== null);
    const canDelete = path !== '/' && !path.startsWith('/zookeeper') && answer.stat?.children === 0;
    own.replaceChildren(...(!answer.stat ? [problem(`${path}: ${answer.error}`)] : [
      CLUSTER_DATA.test(path) ? problem('This is the cluster\'s own data. A change can break the cluster.') : null,
      answer.error ? problem(answer.error) : childrenCard(answer, children),
      answer.data === undefined ? null : dataCard(answer, load), stat(answer.stat), aclCard(answer, load),
      canDelete ? el('button', { type: 'button', class: 'danger', text: 'Delete this znode',
        onclick: () => remove(answer) }) : null,
    ]).filter((part) => part !== null));
    if (siblings) {
      siblings.current = answer.stat ? path.slice(path.lastIndexOf('/') + 1) : null;
      if (siblings.isUsed) siblings.draw();
      else siblings.load(true);
    }
    await children?.load(true);
  }

  let loaded = false;
  main.append(el('h2', { text: 'Tree' }), el('form', { class: 'goto',
    onsubmit: (event) => {
      event.preventDefault();
      const wanted = field.value.trim() || '/';
      forget();
      if (wanted === path) load();
      else location.hash = to(wanted);
    },
  }, el('label', { for: 'goto', text: 'Path' }), field, el('button', { type: 'submit', text: 'Open' })),
  crumbs(path), said, body);
  return {
    async refresh() {
      if (!loaded) await load();
      loaded = true;
    },
  };
}
