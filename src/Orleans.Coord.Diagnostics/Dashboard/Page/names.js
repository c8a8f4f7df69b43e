// A list of a znode's children, with a filter and more on demand. The server filters, so it works with millions.
import { count, el, problem } from './dom.js';
import { get } from './api.js';

const SCREENFUL = 200;
const PAUSE_MS = 250;

export const to = (path) => `#tree=${encodeURIComponent(path)}`;
export const below = (path, name) => (path === '/' ? `/${name}` : `${path}/${name}`);

export class Names {
  constructor(path) {
    this.path = path;
    this.names = [];
    this.current = null;
    this.round = 0;
    this.top = 0;
    this.filter = el('input', { type: 'search', placeholder: 'Filter', hidden: true,
      'aria-label': `Filter the children of ${path}`,
      oninput: () => {
        clearTimeout(this.timer);
        this.timer = setTimeout(() => this.load(true), PAUSE_MS);
      } });
    this.list = el('ul', { class: 'children', onscroll: () => {
      if (this.list.isConnected) this.top = this.list.scrollTop;
    } });
    this.summary = el('span', { class: 'hint', role: 'status' });
    this.more = el('button', { type: 'button', class: 'quiet end', text: 'Show more', hidden: true,
      onclick: () => this.load(false) });
    this.wrong = el('div');
    this.element = el('div', { class: 'names' }, this.filter, this.list, this.wrong,
      el('div', { class: 'row' }, this.summary, this.more));
  }

  /** Whether the reader has filtered or gone further, and would miss that place. */
  get isUsed() { return this.filter.value !== '' || this.names.length > SCREENFUL; }

  /** Whether its last reading has failed. */
  get hasFailed() { return this.wrong.childElementCount > 0; }

  /** Reads the first names again, or the next ones. */
  async load(again) {
    this.round += 1;
    const { round } = this;
    const filter = this.filter.value.trim();
    const names = again ? [] : [...this.names];
    const enough = names.length + SCREENFUL;
    let next = again ? '' : this.next;
    this.more.disabled = true;
    try {
      do {
        const answer = await get('children', { path: this.path, filter, after: next });
        if (round !== this.round) return;
        if (answer.error) throw new Error(answer.error);
        names.push(...answer.names);
        ({ next, total: this.total } = answer);
        this.summary.textContent = `Searching, ${count(names.length)} found`;
      } while (next !== null && names.length < enough && this.list.isConnected);
      const first = again ? null : this.names.length;
      Object.assign(this, { names, next, shown: filter, top: again ? 0 : this.top });
      this.wrong.replaceChildren();
      this.draw();
      if (first !== null) this.linkOf(names[first])?.focus();
    } catch (error) {
      if (round !== this.round) return;
      this.summary.textContent = '';
      this.wrong.replaceChildren(problem(error.message));
    }
    this.more.disabled = false;
  }

  linkOf(name) {
    return [...this.list.querySelectorAll('a')].find((link) => link.textContent === name);
  }

  draw() {
    const { names, current, total } = this;
    // The open znode is always in sight, even if its place is further on.
    const all = current === null || names.includes(current) ? names : [current, ...names];
    this.list.replaceChildren(...all.map((name) => el('li', {},
      el('a', { href: to(below(this.path, name)), text: name, 'aria-current': name === current ? 'true' : false }))));
    this.filter.hidden = total <= 12 && this.filter.value === '';
    this.more.hidden = this.next === null;
    const matches = `${this.next === null ? '' : 'The first '}${count(names.length)}`;
    this.summary.textContent = this.shown ? `${matches} of ${count(total)} match`
      : this.next !== null ? `${count(names.length)} of ${count(total)} are shown` : total === 0 ? 'None.' : '';
    this.list.scrollTop = this.top;
    const open = this.linkOf(current);
    if (!open) return;
    const y = open.offsetTop - this.list.scrollTop;
    if (y < 0 || y > this.list.clientHeight - 30) this.list.scrollTop = open.offsetTop - this.list.clientHeight / 2;
  }
}
