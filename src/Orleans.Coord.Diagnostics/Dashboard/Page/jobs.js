// Scheduled jobs: their last and next runs, and the buttons to pause, resume and run one.
import { count, duration, el, moment, notice, problem, table } from './dom.js';
import { order } from './api.js';
import { ask } from './dialog.js';
import { host } from './host.js';
import { to } from './names.js';

const HEADS = ['Started', 'Took', 'Outcome', 'Runner', 'Asked for by'];
const SHOWN = 300;

const nameOf = (job) => job.path.replace('/scheduled-jobs/', '/').slice(1);
const when = (text) => moment(Date.parse(text));

function outcome(word, run) {
  return el('span', { class: ['succeeded', 'running'].includes(word) ? 'good' : 'bad',
    text: `${word}${run.attempt > 1 ? ` (attempt ${run.attempt})` : ''}${run.error ? `: ${run.error}` : ''}` });
}

const row = (run, word) => [
  when(run.startedAt), run.endedAt ? duration(Date.parse(run.endedAt) - Date.parse(run.startedAt)) : '–',
  outcome(word, run), run.runner, run.requestedBy ?? 'the schedule'];

function next({ state, outcome: word }) {
  if (state.requested) return [`${state.requested.by} has asked for a run`];
  if (state.paused) return [`Paused by ${state.paused.by} since `, when(state.paused.at)];
  return word === 'running' ? ['It is running'] : ['Next run: ', when(state.next)];
}

function history({ state, outcome: word }, name) {
  if (!state.last) return [el('p', { class: 'hint', text: 'It has not run yet.' })];
  const earlier = (state.earlier ?? []).map((run) => row(run, run.outcome === 'running' ? 'interrupted' : run.outcome));
  return [table(`The last run of ${name}`, HEADS, [row(state.last, word)]),
    earlier.length === 0 ? null
      : el('details', {}, el('summary', { text: 'Earlier runs' }), table(`Earlier runs of ${name}`, HEADS, earlier))];
}

// A card's buttons stay the same elements, so that a job that runs every second does not take them from under a click.
function card(first, give) {
  const name = nameOf(first);
  let job = first;
  let shown = '';
  const facts = el('div');
  const badges = el('span');
  const pause = el('button', { type: 'button', class: 'quiet end',
    onclick: () => give(job, job.paused ? 'resume' : 'pause') });
  const run = el('button', { type: 'button', class: 'quiet', text: 'Run now', 'aria-label': `Run now: ${name}`,
    onclick: () => ask(`Run ${name} now?`, 'It runs once, on one of its hosts. Its schedule stays as it is.',
      'Run it', 'Not now', () => give(job, 'run')) });
  return {
    element: el('li', { class: 'card job' },
      el('div', { class: 'row' }, el('h3', {}, el('a', { href: to(job.path), text: name })), badges,
        host.isReadOnly ? [] : [pause, run]), facts),
    update(now) {
      job = now;
      if (shown === JSON.stringify(job)) return;
      shown = JSON.stringify(job);
      pause.textContent = job.paused ? 'Resume' : 'Pause';
      pause.setAttribute('aria-label', `${pause.textContent} ${name}`);
      badges.replaceChildren(...['failed', 'overdue', 'paused'].filter((word) => job[word])
        .map((word) => el('span', { class: `badge ${word}`, text: word })));
      const wasOpen = facts.querySelector('details')?.open;
      facts.replaceChildren(...[
        el('p', { class: 'hint' }, el('span', { class: 'mono', text: job.state.schedule }), ` ${job.state.timeZone} · `,
          el('span', { class: job.hosts === 0 ? 'bad' : false,
            text: job.hosts === 1 ? '1 host' : `${count(job.hosts)} hosts` }), ' · ', next(job)),
        job.problem ? el('p', { class: 'problem', text: job.problem }) : null,
        ...history(job, name)].filter((part) => part !== null));
      if (wasOpen) facts.querySelector('details')?.setAttribute('open', '');
    },
  };
}

/** The view. */
export function jobs(main, { state, get }) {
  const summary = el('p', { class: 'hint', role: 'status' });
  const unread = el('div');
  const said = notice();
  const list = el('ul', { class: 'plain jobs' });
  main.append(el('h2', { text: 'Jobs' }),
    el('p', { class: 'hint', text: 'The scheduled jobs of your applications. A job without hosts does not run. '
      + `Times are in your browser’s zone, ${Intl.DateTimeFormat().resolvedOptions().timeZone}.` }),
    summary, unread, said.element, list);
  let cards = new Map();

  async function give(job, action) {
    const answer = await order(job.path, action).catch((reason) => ({ error: reason.message }));
    if (answer.done) said.fine(answer.text);
    else said.wrong(answer.error ?? answer.text);
    // If this fails, the next regular refresh says why.
    await load().catch(() => {});
  }

  async function load() {
    const answer = await get('jobs');
    if (answer.error) throw new Error(answer.error);
    state.textContent = '';
    const { length } = answer.jobs;
    // If not all fit, those with a problem come first.
    const calm = (job) => length > SHOWN && job.problem === null;
    const all = answer.jobs.toSorted((a, b) => calm(a) - calm(b)).slice(0, SHOWN);
    summary.textContent = length > SHOWN ? `${SHOWN} of ${count(length)} are shown. coord jobs shows all.`
      : length + answer.unread.length === 0 ? 'There are none.' : '';
    if (unread.textContent !== answer.unread.join('')) unread.replaceChildren(...answer.unread.map(problem));
    const before = [...cards.keys()].join('\n');
    cards = new Map(all.map((job) => [job.path, cards.get(job.path) ?? card(job, give)]));
    all.forEach((job) => cards.get(job.path).update(job));
    if (before !== [...cards.keys()].join('\n')) list.replaceChildren(...[...cards.values()].map((one) => one.element));
  }

  return { refresh: load };
}
