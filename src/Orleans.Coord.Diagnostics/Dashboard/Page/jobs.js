// Scheduled jobs: the last and the next run. Each job's state is the JSON in its znode.
import { count, el, moment, table } from './dom.js';

const HEADS = ['Job', 'Schedule', 'Last run', 'Outcome', 'Runner', 'Next run', 'Hosts'];
const JOBS = '/scheduled-jobs';
const RUNNERS = '/runners';
const MOST = 100;

// Null for a znode that holds something else.
function parse(znode) {
  try {
    const bytes = Uint8Array.from(atob(znode.data ?? ''), (letter) => letter.charCodeAt(0));
    const job = JSON.parse(new TextDecoder().decode(bytes));
    return typeof job.schedule === 'string' ? job : null;
  } catch {
    return null;
  }
}

function outcome({ last }, hosts) {
  if (!last) return '–';
  const word = last.outcome === 'running' && hosts === 0 ? 'interrupted' : String(last.outcome);
  return el('span', { class: ['succeeded', 'running'].includes(word) ? 'good' : 'bad',
    text: `${word}${last.attempt > 1 ? ` (attempt ${last.attempt})` : ''}${last.error ? `: ${last.error}` : ''}` });
}

const row = ({ path, job, hosts }) => [
  el('a', { href: `#tree=${encodeURIComponent(path)}`, text: path.replace(`${JOBS}/`, '/').slice(1) }),
  `${job.schedule} ${job.timeZone}`, moment(Date.parse(job.last?.startedAt)), outcome(job, hosts),
  job.last?.runner ?? '–', moment(Date.parse(job.next)),
  el('span', { class: hosts === 0 ? 'bad' : false, text: count(hosts) })];

/** The view. */
export function jobs(main, { state, get }) {
  const summary = el('p', { class: 'hint', role: 'status' });
  const list = el('div');
  main.append(el('h2', { text: 'Jobs' }),
    el('p', { class: 'hint', text: 'The scheduled jobs of your applications. A job without hosts does not run.' }),
    summary, list);
  let shown = '';

  return {
    async refresh() {
      // An application with a root of its own has its jobs elsewhere. Their elections show where.
      const [top, found] = await Promise.all([get('children', { path: JOBS, filter: '', after: '' }), get('locks')]);
      if (found.error) throw new Error(found.error);
      const hosts = new Map(found.locks.filter((lock) => /\/scheduled-jobs\/[^/]+\/runners$/.test(lock.path))
        .map((lock) => [lock.path.slice(0, -RUNNERS.length), lock.holders.length + lock.waiters.length]));
      const paths = [...new Set([...(top.names ?? []).map((name) => `${JOBS}/${name}`), ...hosts.keys()])].sort();
      const next = [];
      for (const path of paths.slice(0, MOST)) {
        const job = parse(await get('znode', { path }));
        if (job) next.push({ path, job, hosts: hosts.get(path) ?? 0 });
      }
      state.textContent = '';
      if (shown === JSON.stringify(next)) return;
      shown = JSON.stringify(next);
      summary.textContent = paths.length > MOST ? `These are the first ${MOST}. coord jobs shows all.`
        : next.length === 0 ? 'There are none.' : '';
      list.replaceChildren(...(next.length === 0 ? [] : [table('Jobs', HEADS, next.map(row))]));
    },
  };
}
