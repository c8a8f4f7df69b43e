// Line charts of the last minutes, drawn as SVG.
import { el, svg } from './dom.js';
import { render } from './render.js';

const WIDTH = 320;
const HEIGHT = 90;
const LEAST_MS = 60000;
// A longer time between two points, counted in usual ones, is an outage. No line crosses it.
const OUTAGE = 2.5;

/** Rounds up to a suitable end of an axis. */
export function niceCeiling(value) {
  if (!(value > 0)) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return power * [1, 2, 5, 10].find((step) => step * power >= value * 0.999999);
}

/** A chart with one line for each series. A series has the key of its points and a name. */
export class Chart {
  constructor(title, unit, series) {
    this.series = series;
    this.unit = unit;
    this.title = title;
    this.now = el('p', { class: 'now' });
    this.top = el('span', { class: 'top' });
    this.left = el('span');
    this.lines = series.map((_, i) => svg('path', { class: `line line${i}` }));
    this.picture = svg('svg', { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, role: 'img', preserveAspectRatio: 'none',
      'aria-label': title },
    [0.5, 1].map((part) => svg('path', { class: 'grid', d: `M0 ${HEIGHT * part - 0.5}H${WIDTH}` })), this.lines);
    this.element = el('section', { class: 'card chart' }, el('h3', { text: title }), this.now,
      el('div', { class: 'plot' }, this.top, this.picture),
      el('p', { class: 'axis' }, this.left, el('span', { text: 'now' })));
  }

  draw(points, format, mostMs) {
    const end = points.length > 0 ? points[points.length - 1].at : 0;
    const shown = points.filter((point) => point.at > end - mostMs);
    // Whole minutes, for as long as there are points.
    const span = Math.max(1, Math.ceil((end - (shown[0]?.at ?? end)) / LEAST_MS)) * LEAST_MS;
    this.left.textContent = `${span / LEAST_MS} min ago`;
    const most = niceCeiling(Math.max(0, ...shown.flatMap((point) => this.series.map(([key]) => point[key] ?? 0))));
    this.top.textContent = `${format(most)} ${this.unit}`;
    const steps = shown.map((point, i) => point.at - (shown[i - 1] ?? point).at);
    const longest = OUTAGE * steps.toSorted((a, b) => a - b)[steps.length >> 1];
    const texts = this.series.map(([key, name], i) => {
      let pen = 'M';
      let path = '';
      for (const [n, point] of shown.entries()) {
        if (steps[n] > longest) pen = 'M';
        if (point[key] === null) {
          pen = 'M';
        } else {
          const x = WIDTH * (1 - (end - point.at) / span);
          path += `${pen}${x.toFixed(1)} ${(HEIGHT - 2 - (HEIGHT - 6) * (point[key] / most)).toFixed(1)}`;
          // A point without neighbours becomes a dot.
          if (pen === 'M') path += 'h0.1';
          pen = 'L';
        }
      }
      this.lines[i].setAttribute('d', path);
      const latest = shown.length > 0 ? shown[shown.length - 1][key] : null;
      return { name, text: latest === null ? '–' : format(latest), mark: i };
    });
    render(this.now, texts.map(({ name, text, mark }) => el('span', { class: `key key${mark}` },
      el('b', { text }), ` ${name}`)));
    this.picture.setAttribute('aria-label',
      `${this.title}: ${texts.map(({ name, text }) => `${name} ${text}`).join(', ')} ${this.unit}`);
  }
}
