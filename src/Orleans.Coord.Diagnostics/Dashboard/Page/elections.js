// The measured elections, newest first: who became the leader, and how long clients waited.
import { count, el, moment, number, table } from './dom.js';
import { get } from './api.js';
import { render } from './render.js';

// Papers on coordination services use these names.
const TIMES = [
  ['leader_election', 'T_leader_election', 'from the old leader’s last message until the new leader was elected'],
  ['propagation', 'T_propagation', 'from the election until a majority followed the new leader'],
  ['sync', 'T_sync', 'the sum of both: no write could complete during this time'],
  ['commit', 'T_commit', 'the first write of the new leader, from proposal to commit'],
  ['consistency', 'T_consistency', 'the total, until the first new write was committed'],
];

const time = (ms) => (ms === null || ms === undefined ? '–'
  : ms < 1000 ? `${number(ms)} ms` : `${number(ms / 1000)} s`);

function title(election) {
  // Four-letter words report only the duration of the newest election.
  if (election.leader) return [el('h3', { text: `${election.leader} won` })];
  const change = election.previous_leader_id === 0 ? 'the first known leader'
    : election.previous_leader_id === election.leader_id ? 'the same leader as before'
      : `after member ${election.previous_leader_id}`;
  return [el('h3', { text: `Member ${election.leader_id} won term ${count(election.term)}` }),
    el('span', { class: 'hint', text: change }), el('span', { class: 'hint end' }, moment(election.timestamp))];
}

function card(election) {
  const item = { key: election.term ?? 'newest', class: 'card' };
  if (election.propagation_ms === null && !election.won_here) {
    const ms = election.leader_election_ms;
    return el('li', item, el('div', { class: 'row' }, title(election)), el('p', { class: 'hint' },
      ms === null ? '' : ['This silo was without a leader for ', el('b', { text: time(ms) }), '. '],
      `Member ${election.leader_id} has not reported the other times.`));
  }
  const whole = Math.max(...TIMES.map(([name]) => election[`${name}_ms`] ?? 0));
  const bar = (name) => {
    const ms = election[`${name}_ms`];
    return ms > 0 ? el('progress', { max: 100, value: 100 * ms / whole, 'aria-hidden': 'true' }) : null;
  };
  return el('li', item, el('div', { class: 'row' }, title(election)),
    el('dl', { class: 'times' }, TIMES.map(([name, text]) => el('div', {}, el('dt', { text }),
      el('dd', {}, el('b', { text: time(election[`${name}_ms`]) }), bar(name))))));
}

/** The view. */
export function elections(main) {
  const list = el('ul', { class: 'plain' });
  const summary = el('p', { class: 'hint', role: 'status' });
  main.append(el('h2', { text: 'Leaders of the ensemble' }), summary, list,
    el('details', { class: 'card' }, el('summary', { text: 'What the times mean' }),
      table('What the times mean', ['Time', 'Meaning'], TIMES.map(([key, ...cells]) => ({ key, cells })))));
  return {
    isAboutServers: true,
    async refresh() {
      const answer = await get('elections');
      if (answer.error && !answer.elections?.length) throw new Error(answer.error);
      const all = answer.elections.toReversed();
      const leaderless = answer.scope === 'ensemble' ? 'No leader reports now. The election below is an earlier one.'
        : 'This silo has no leader now. The elections below are earlier ones.';
      render(summary, answer.leaderless ? leaderless
        : answer.alone ? 'This silo is the only member. It needs no election.'
        : all.length === 0 ? 'No election is known.'
          : answer.scope === 'ensemble' ? 'The newest election. Use --admin to see all that are remembered.'
            : all.length === 1 ? 'One election is known.' : `${count(all.length)} elections, newest first.`);
      render(list, all.map(card));
      if (answer.error) throw new Error(answer.error);
    },
  };
}
