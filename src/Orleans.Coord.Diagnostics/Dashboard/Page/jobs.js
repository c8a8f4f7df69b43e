// Scheduled jobs: their last and next runs, and the buttons to pause, resume and run one.
import { count, duration, el, moment, table, to } from './dom.js';
import { order } from './api.js';
import { classes } from './classes.js';
import { ask } from './dialog.js';
import { host } from './host.js';
import { filtered, listView } from './list.js';
import { button, give } from './orders.js';

const HEADS = ['Started', 'Took', 'Outcome', 'Runner', 'Asked for by'];

// For each order: what it is called while it is pending, its result, and for how long that is true.
const ORDERS = {
  pause: ['Pausing', (label) => `${label} is paused.`, (job) => job.paused],
  resume: ['Resuming', (label) => `${label} is resumed.`, (job) => !job.paused],
  run: ['Asking for a run of', (label) => `You have asked for a run of ${label}.`],
  withdraw: ['Withdrawing the run of', (label) => `The run of ${label} is withdrawn.`, (job) => !job.state.requested],
};

const when = (text) => moment(Date.parse(text));

function outcome(word, run) {
  return el('span', { class: ['succeeded', 'running'].includes(word) ? 'good' : 'bad',
    text: `${word}${run.attempt > 1 ? ` (attempt ${run.attempt})` : ''}${run.error ? `: ${run.error}` : ''}` });
}

const row = (run, word) => ({ key: `${run.startedAt} ${run.attempt}`, cells: [
  when(run.startedAt), run.endedAt ? duration(Date.parse(run.endedAt) - Date.parse(run.startedAt)) : '–',
  outcome(word, run), run.runner, run.requestedBy ?? 'the schedule'] });

function next({ state, outcome: word }) {
  if (state.paused) return [`Paused by ${state.paused.by} since `, when(state.paused.at)];
  return word === 'running' ? ['It is running'] : ['Next run: ', when(state.next)];
}

function history({ state, outcome: word, label }) {
  if (!state.last) return el('p', { key: 'none', class: 'hint', text: 'It has not run yet.' });
  const earlier = state.earlier ?? [];
  const failure = earlier.find((run) => ['failed', 'abandoned'].includes(run.outcome));
  return [table(`The last run of ${label}`, HEADS, [row(state.last, word)]),
    earlier.length === 0 ? null : el('details', {},
      el('summary', {}, 'Earlier runs',
        failure && el('span', { class: 'bad' }, ', with a failure on ', when(failure.startedAt))),
      table(`Earlier runs of ${label}`, HEADS,
        earlier.map((run) => row(run, run.outcome === 'running' ? 'interrupted' : run.outcome))))];
}

// Pause and Resume are two buttons. One that changed its meaning could do the opposite of what the reader has seen.
function buttons(job, send) {
  const { label } = job;
  const where = job.hosts === 0 ? 'No host has it now, so it runs when one starts, unless you withdraw the run.'
    : 'It runs once, on one of its hosts.';
  return [button('Pause', `Pause ${label}`, !job.paused, () => send(job, 'pause'), 'quiet end'),
    button('Resume', `Resume ${label}`, job.paused, () => send(job, 'resume')),
    button('Run now', `Run now: ${label}`, true, () => ask(`Run ${label} now?`,
      `${where} Its schedule stays as it is.`, 'Run it', 'Not now', () => send(job, 'run')))];
}

function card(job, send) {
  const { label, state } = job;
  return el('li', { key: job.path, class: 'card job' },
    el('div', { class: 'row' }, el('h3', {}, el('a', { href: to(job.path), text: label })),
      el('span', {}, ['failed', 'overdue', 'paused'].filter((word) => job[word])
        .map((word) => el('span', { class: `badge ${word}`, text: word }))),
      host.isReadOnly ? null : buttons(job, send)),
    el('p', { class: 'hint' }, el('span', { class: 'mono', text: state.schedule }), ` ${state.timeZone} · `,
      el('span', { class: job.hosts === 0 ? 'bad' : false,
        text: job.hosts === 1 ? '1 host' : `${count(job.hosts)} hosts` }), ' · ', el('span', {}, next(job)),
      job.host && [' · in ', el('span', { class: 'mono', text: job.host })],
      job.lock && [' · ',
        el('a', { href: filtered('locks', job.lock), text: 'Its lock', 'aria-label': `Its lock: ${label}` })]),
    state.requested && el('p', { class: 'row' },
      el('span', {}, `${state.requested.by} has asked for a run on `, when(state.requested.at)),
      host.isReadOnly ? null : button('Withdraw', `Withdraw the run of ${label}`, true, () => send(job, 'withdraw'))),
    job.problem ? el('p', { class: 'problem', text: job.problem }) : null, history(job));
}

/** The view. */
export function jobs(main, { filter }) {
  function send(job, action) {
    const [pending, result, holds] = ORDERS[action];
    give(`${pending} ${job.label}`, async () => {
      const answer = await order(job, action);
      if (!answer.done) return { error: answer.error ?? answer.text };
      // A key may leave a filtered list by the order itself.
      return { text: result(job.label),
        isTrue: holds && (() => !view.answer.jobs.some((now) => now.path === job.path && !holds(now))) };
    });
  }

  const view = listView(main, {
    name: 'jobs',
    title: 'Jobs',
    hint: 'The scheduled jobs of your applications, those in trouble first. A pause lets a run go on to its end. '
      + `Times are in your browser’s zone, ${Intl.DateTimeFormat().resolvedOptions().timeZone}.`,
    placeholder: 'Job, key, process, error, “paused” or “failed”',
    filter,
    above: (answer) => classes('jobs', answer.classes),
    draw: (answer) => answer.jobs.map((job) => card(job, send)),
  });
  return view;
}
