// A list of a znode's children, with a filter and more on demand. The server filters, so it works with millions.
import { count, el, problem, to } from './dom.js';
import { inAddress, keepInAddress } from './address.js';
import { get } from './api.js';
import { render } from './render.js';

const SCREENFUL = 200;
const PAUSE_MS = 250;

// A search through several pages of children rests that many times as long as it took, before it follows again.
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
        this.list.classList.add('old');
        this.timer = setTimeout(async () => {
          if (this.list.isConnected) keepInAddress(this.role, this.filter.value.trim());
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
    this.age = el('span', { class: 'hint', hidden: true, text: 'Out of date. It is being read again.' });
    this.element = el('div', { class: 'names' }, this.filter, this.list, this.wrong,
      el('div', { class: 'row' }, this.summary, this.age, this.more));
  }

  /** Names its filter in the address. A list that was on the screen before keeps its filter, and writes it there. */
  keepFilterAs(role) {
    this.role = role;
    const given = inAddress(role);
    if (given !== '' && given !== this.filter.value.trim()) {
      Object.assign(this.filter, { value: given, hidden: false });
      this.pzxid = null;
    }
    if (this.filter.value.trim() !== '') keepInAddress(role, this.filter.value.trim());
  }

  /** Reads the names again if a child has been created or deleted. */
  async follow() {
    if (!this.isLoading) await this.load(this.pzxid);
  }

  showAge(isOld) {
    this.list.classList.toggle('old', isOld);
    this.age.hidden = !isOld;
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
    let rest = 0;
    this.isLoading = true;
    try {
      let answer = await get('children', { path: this.path, filter, after: '', unless: unless ?? '' });
      // A change during a search of several pages shows in the next round.
      const { pzxid } = answer;
      while (round === this.round && !answer.same) {
        if (answer.error) {
          // The parent is gone, or may no longer be read.
          this.names = [];
          this.draw();
          throw new Error(answer.error);
        }
        names.push(...answer.names);
        if (answer.next === null || names.length >= this.wanted || !this.list.isConnected) {
          const isFirst = this.total === undefined;
          Object.assign(this,
            { names, pzxid, isFiltered: filter !== '', hasMore: answer.next !== null, total: answer.total });
          render(this.wrong);
          this.showAge(filter !== this.filter.value.trim());
          this.draw();
          if (isFirst) this.reveal();
          break;
        }
        // Only a search is slow enough to need the mark. The pages of "Show more" follow each other at once.
        if (filter !== '') this.showAge(true);
        if (unless && filter !== '' && began < this.restsUntil) break;
        if (!unless) render(this.summary, `Searching, ${count(names.length)} found`);
        answer = await get('children', { path: this.path, filter, after: answer.next });
        rest = Math.min(REST * (performance.now() - began), LONGEST_REST_MS);
      }
    } catch (error) {
      if (round !== this.round) return;
      this.pzxid = null;
      this.showAge(this.names.length > 0);
      render(this.summary);
      render(this.wrong, problem(error.message));
    }
    if (round !== this.round) return;
    this.isLoading = false;
    if (rest > 0) this.restsUntil = performance.now() + rest;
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
