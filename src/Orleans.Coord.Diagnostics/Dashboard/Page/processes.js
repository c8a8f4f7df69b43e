// The applications' processes, each under the name that its locks, jobs and singletons have too.
import { count, el, table } from './dom.js';
import { filtered } from './list.js';

/**
 * @typedef {{ service: string, leads: boolean, isFailing: boolean }} Leader
 * @typedef {{ address: string, ownsLog: boolean, usesDatabase: boolean }} Silo
 * @typedef {{ id: string, name: string, filter: string, standby: boolean, jobs: string[], singletons: string[],
 *   leaders: Leader[], silo?: Silo }} Process
 */

/**
 * @param {string} view
 * @param {string[]} names
 * @param {string} filter
 */
const work = (view, names, filter) => (names.length === 0 ? '–'
  : el('a', { href: filtered(view, filter), text: names.join(', ') }));

/**
 * @param {Leader} leader
 * @param {boolean} isOnStandby
 */
function candidacy({ service, leads, isFailing }, isOnStandby) {
  const calm = leads ? ['good', '● leads'] : ['unknown', '○ waits'];
  const [tone, state] = isFailing ? ['bad', '▲ fails'] : calm;
  return el('div', { key: service }, el('a', { href: filtered('singletons', service), text: service }), ' ',
    isOnStandby ? null : el('span', { class: tone, text: state }));
}

/** @param {Silo} silo */
function partInLog({ address, ownsLog, usesDatabase }) {
  const way = usesDatabase ? 'connects through the database' : 'connects directly';
  return el('span', { class: ownsLog && 'badge leader', title: `Orleans’ logs call its silo ${address}`,
    text: ownsLog ? 'owns the log' : way });
}

/** @type {Record<string, (one: Process) => unknown>} */
const COLUMNS = {
  Process: (one) => el('b', { text: one.name }),
  State: (one) => el('span', { class: one.standby ? 'unknown' : 'good',
    text: one.standby ? '○ on standby' : '● active' }),
  Log: (one) => (one.silo ? partInLog(one.silo) : '–'),
  Jobs: (one) => work('jobs', one.jobs, one.filter),
  Singletons: (one) => work('singletons', one.singletons, one.filter),
  'Leader services': (one) => (one.leaders.length === 0 ? '–'
    : one.leaders.map((leader) => candidacy(leader, one.standby))),
};

/**
 * The card; null if there are no processes.
 * @param {{ processes?: Process[], total?: number }} answer
 * @param {string} [own] The name of the process that serves the page.
 */
export function processes({ processes: all = [], total = 0 }, own) {
  if (all.length === 0) return null;
  // Columns without values are left out.
  const columns = Object.entries(COLUMNS).filter(([, cell]) => all.some((one) => cell(one) !== '–'));
  const rows = all.map((one) => {
    const [name, ...others] = columns.map(([, cell]) => cell(one));
    return { key: one.id, cells: [[name, one.name === own ? ' (this one)' : null], ...others] };
  });
  const lacksOwner = all.some((one) => one.silo) && !all.some((one) => one.silo?.ownsLog);
  return el('section', { class: 'card processes' }, el('h3', { text: 'Processes' }),
    table('Processes', columns.map(([head]) => head), rows),
    lacksOwner ? el('p', { class: 'hint', text: 'None of these owns the log. It is being taken over, or its owner has '
      + 'neither work nor this dashboard, and so is not listed.' }) : null,
    total > all.length ? el('p', { class: 'hint', text: `${count(total - all.length)} more are not listed.` }) : null);
}
