// Small helpers. Text is never inserted as markup, because clients can write anything into znodes.

/** An element with attributes and children. `on…` are handlers, `text` is its text, and `key` is for `render`. */
export function el(name, attributes = {}, ...children) {
  return fill(document.createElement(name), attributes, children);
}

/** An SVG element. */
export function svg(name, attributes = {}, ...children) {
  return fill(document.createElementNS('http://www.w3.org/2000/svg', name), attributes, children);
}

function fill(element, attributes, children) {
  for (const [key, value] of Object.entries(attributes)) {
    if (key === 'text') element.textContent = value;
    else if (key === 'key') element.dataset.key = value;
    else if (key.startsWith('on')) element[key] = value;
    else if (value === true) element.setAttribute(key, '');
    else if (value !== false && value !== null && value !== undefined) element.setAttribute(key, value);
  }
  element.append(...children.flat(Infinity).filter((child) => child !== null && child !== undefined));
  return element;
}

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

/** A count. */
export const count = (value) => (value === null || value === undefined ? '–' : whole.format(value));

/** Three digits. */
export const number = (value) => (value >= 1000 ? whole.format(value) : short.format(value));

/** Bytes. */
export function bytes(value) {
  if (value === null || value === undefined) return '–';
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${unit === 0 ? value : value.toFixed(value < 10 ? 1 : 0)} ${units[unit]}`;
}

const two = (larger, unit, smaller, smallUnit) => (
  smaller === 0 ? `${larger} ${unit}` : `${larger} ${unit} ${smaller} ${smallUnit}`);

/** A duration. */
export function duration(ms) {
  if (ms === null || ms === undefined) return '–';
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (ms < 1000) return `${Math.max(0, Math.round(ms))} ms`;
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return two(Math.floor(seconds / 60), 'min', seconds % 60, 's');
  if (seconds < 86400) return two(Math.floor(seconds / 3600), 'h', Math.floor((seconds % 3600) / 60), 'min');
  return two(Math.floor(seconds / 86400), 'd', Math.floor((seconds % 86400) / 3600), 'h');
}

let clockAheadMs = 0;

/** Ages follow the server's time, because the browser's clock may be wrong. Returns whether they have changed. */
export function setClock(ms) {
  const isOff = Math.abs(ms - Date.now() - clockAheadMs) > 1500;
  if (isOff) clockAheadMs = ms - Date.now();
  return isOff;
}

const since = (ms) => duration(Date.now() + clockAheadMs - ms);

/** A time, with its age as the tooltip. */
export function moment(ms) {
  if (!ms || ms < 0) return el('span', { text: '–' });
  const date = new Date(ms);
  return el('time', { datetime: date.toISOString(), title: `${since(ms)} ago`, text: date.toLocaleString() });
}

/** An age, with the time as the tooltip. */
export function ago(ms) {
  const date = new Date(ms);
  return el('time', { datetime: date.toISOString(), title: date.toLocaleString(), text: since(ms) });
}

/** A table that scrolls sideways by itself. A row has a `key`, and `cells` of text or elements. */
export function table(caption, heads, rows) {
  const cell = (value, i) => el('td', { 'data-head': heads[i], class: value === '–' && 'none' }, value ?? '–');
  return el('div', { class: 'scroll', role: 'region', 'aria-label': caption, tabindex: '0' },
    el('table', {},
      el('caption', { class: 'unseen', text: caption }),
      el('thead', {}, el('tr', {}, heads.map((head) => el('th', { scope: 'col', text: head })))),
      el('tbody', {}, rows.map(({ key, cells }) => el('tr', { key }, cells.map(cell))))));
}

/** The address of a znode's page. */
export const to = (path) => `#tree=${encodeURIComponent(path)}`;

/** A link into the tree. */
export const pathLink = (path) => el('a', { class: 'path', href: to(path), text: path });

/** An error message, which screen readers announce. */
export const problem = (text) => el('p', { class: 'problem', role: 'alert', text });
