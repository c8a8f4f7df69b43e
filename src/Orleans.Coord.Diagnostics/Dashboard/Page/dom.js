// Small helpers. Text is never inserted as markup, because clients can write anything into znodes.

/** An element with attributes and children. `on…` are listeners, and `text` is its text. */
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
    else if (key.startsWith('on')) element.addEventListener(key.slice(2), value);
    else if (value === true) element.setAttribute(key, '');
    else if (value !== false && value !== null && value !== undefined) element.setAttribute(key, value);
  }
  element.append(...children.flat().filter((child) => child !== null && child !== undefined));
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

/** A time, with its age as the tooltip. */
export function moment(ms) {
  if (!ms || ms < 0) return el('span', { text: '–' });
  const date = new Date(ms);
  return el('time', { datetime: date.toISOString(), title: `${duration(Date.now() - ms)} ago`,
    text: date.toLocaleString() });
}

/** An age, with the time as the tooltip. */
export function ago(ms) {
  const date = new Date(ms);
  return el('time', { datetime: date.toISOString(), title: date.toLocaleString(), 'data-since': ms,
    text: duration(Date.now() - ms) });
}

/** Updates the ages that `ago` made. */
export function grow(element) {
  for (const one of element.querySelectorAll('time[data-since]')) {
    one.textContent = duration(Date.now() - Number(one.dataset.since));
  }
}

/** A table that scrolls sideways by itself; `rows` are arrays of text or elements. */
export function table(caption, heads, rows) {
  const cell = (value) => (value instanceof Node ? value : document.createTextNode(value ?? '–'));
  return el('div', { class: 'scroll', role: 'region', 'aria-label': caption, tabindex: '0' },
    el('table', {},
      el('caption', { class: 'unseen', text: caption }),
      el('thead', {}, el('tr', {}, heads.map((head) => el('th', { scope: 'col', text: head })))),
      el('tbody', {}, rows.map((row) => el('tr', {}, row.map((value, i) => (
        el('td', { 'data-head': heads[i], class: value === '–' ? 'none' : false }, cell(value)))))))));
}

/** A link into the tree. */
export const pathLink = (path) => el('a', { class: 'path', href: `#tree=${encodeURIComponent(path)}`, text: path });

/** A place for the outcome of a button. It scrolls into sight, because the button may be far from it. */
export function notice() {
  const element = el('div', { class: 'notice', role: 'status' });
  const show = (line) => {
    element.replaceChildren(line);
    element.scrollIntoView({ block: 'nearest' });
  };
  return {
    element,
    fine: (text) => show(el('p', { class: 'fine', text: `✓ ${text}` })),
    wrong: (text) => show(problem(text)),
    clear: () => element.replaceChildren(),
  };
}

/** An error message, which screen readers announce. */
export const problem = (text) => el('p', { class: 'problem', role: 'alert', text });
