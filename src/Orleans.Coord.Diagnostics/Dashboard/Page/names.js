// A list of a znode's children, with a filter and more on demand. The server filters, so it works with millions.
import { count, el, problem, to } from './dom.js';
import { get } from './api.js';
import { render } from './render.js';

const SCREENFUL = 200;
const PAUSE_MS = 250;

// A search reads all children, so a list that took long to read rests that many times as long before it follows again.
const REST = 5;
const LONGEST_REST_MS = 15000;

const below = (path, name) => (path === '/' ? `/${name}` : `${path}/${name}`);

export class Names {
  constructor(path) {
    Object.assign(this, { path, names: [], current: null, wanted: SCREENFUL, round: 0, top: 0, restsUntil: 0 });
    this.filter = el('input', { type: 'search', placeholder: 'Filter', hidden: true,
      'aria-label': `Filter the children of ${path}`,
      oninput: () => {
        clearTimeout(this.timer);
        this.timer = setTimeout(async () => {
          this.wanted = SCREENFUL;
          await this.load();
          this.list.scrollTop = 0;
        }, PAUSE_MS);
      } });
    this.list = el('ul', { class: 'children', onscroll: () => {
      if (this.list.isConnected) this.top = this.list.scrollTop;
    } });
    this.summary = el('span', { class: 'hint', role: 'status' });
    this.more = el('button', { type: 'button', class: 'quiet end', text: 'Show more', hidden: true,
      onclick: async () => {
        const { length } = this.names;
        this.wanted = length + SCREENFUL;
        await this.load();
        this.linkOf(this.names[length])?.focus();
      } });
    this.wrong = el('div');
    this.element = el('div', { class: 'names' }, this.filter, this.list, this.wrong,
      el('div', { class: 'row' }, this.summary, this.more));
  }

  /** Reads the names again if a child has been created or deleted. */
  async follow() {
    if (!this.isLoading && performance.now() >= this.restsUntil) await this.load(this.pzxid);
  }

  /** Marks the znode that is open, and scrolls to it. */
  mark(name) {
    this.current = name;
    if (this.total === undefined) return;
    this.draw();
    this.list.scrollTop = this.top;
    this.reveal();
  }

  async load(unless) {
    this.round += 1;
    const { round } = this;
    const filter = this.filter.value.trim();
    const began = performance.now();
    const names = [];
    this.isLoading = true;
    try {
      let answer = await get('children', { path: this.path, filter, after: '', unless: unless ?? '' });
      // A change during a search of several pages shows in the next round.
      const { pzxid } = answer;
      while (round === this.round && !answer.same) {
        if (answer.error) throw new Error(answer.error);
        names.push(...answer.names);
        if (answer.next === null || names.length >= this.wanted || !this.list.isConnected) {
          const isFirst = this.total === undefined;
          Object.assign(this,
            { names, pzxid, isFiltered: filter !== '', hasMore: answer.next !== null, total: answer.total });
          render(this.wrong);
          this.draw();
          if (isFirst) this.reveal();
          break;
        }
        if (!unless) render(this.summary, `Searching, ${count(names.length)} found`);
        answer = await get('children', { path: this.path, filter, after: answer.next });
      }
    } catch (error) {
      if (round !== this.round) return;
      this.pzxid = null;
      render(this.summary);
      render(this.wrong, problem(error.message));
    }
    if (round !== this.round) return;
    this.isLoading = false;
    const rest = this.pzxid ? Math.min(REST * (performance.now() - began), LONGEST_REST_MS) : 0;
    this.restsUntil = performance.now() + rest;
  }

  linkOf(name) {
    return [...this.list.querySelectorAll('a')].find((link) => link.textContent === name);
  }

  reveal() {
    const open = this.linkOf(this.current);
    const y = open ? open.offsetTop - this.list.scrollTop : 0;
    if (open && (y < 0 || y > this.list.clientHeight - 30)) {
      this.list.scrollTop = open.offsetTop - this.list.clientHeight / 2;
    }
  }

  draw() {
    const { names, current, total, hasMore } = this;
    // The open znode is always in sight, even if its place is further on.
    const all = current === null || names.includes(current) ? names : [current, ...names];
    render(this.list, all.map((name) => el('li', { key: name },
      el('a', { href: to(below(this.path, name)), text: name, 'aria-current': name === current ? 'true' : false }))));
    this.filter.hidden &&= total <= 12;
    this.more.hidden = !hasMore;
    const part = `${count(names.length)} of ${count(total)}`;
    render(this.summary, this.isFiltered ? `${hasMore ? 'The first ' : ''}${part} match`
      : hasMore ? `${part} are shown` : total === 0 ? 'None.' : '');
  }
}
