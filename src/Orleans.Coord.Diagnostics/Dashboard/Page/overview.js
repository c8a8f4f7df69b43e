// The state of the ensemble, and charts of its last hour.
import { ago, bytes, count, duration, el, number, table } from './dom.js';
import { get } from './api.js';
import { Chart } from './charts.js';
import { processes } from './processes.js';
import { render } from './render.js';
import { aside, fact, fullness, group, status, troubles } from './status.js';

const HOUR_MS = 3600000;
const SPANS = { '5 min': 300000, '1 hour': HOUR_MS };
const history = [];
let span = '1 hour';

const collections = (figures) => Object.entries(figures)
  .filter(([key]) => key.startsWith('coord_gc_collections:')).reduce((all, [, value]) => all + value, 0);

/** One point of the charts from two answers. Only `coord dashboard` needs this: a silo records its own points. */
function point(before, after) {
  const seconds = Math.max(0.001, (after.now - before.now) / 1000);
  const rate = (key) => Math.max(0, (after.figures[key] ?? 0) - (before.figures[key] ?? 0)) / seconds;
  return {
    at: after.now,
    requests: rate('packets_received'),
    p50: after.figures.request_p50 ?? null,
    p99: after.figures.request_p99 ?? null,
    sync50: after.figures.sync_p50 ?? null,
    sync99: after.figures.sync_p99 ?? null,
    collections: Math.max(0, collections(after.figures) - collections(before.figures)) / seconds,
    pause: rate('coord_gc_pause_ms'),
  };
}

function health({ well, state }) {
  const kind = well === null ? 'unknown' : well ? 'good' : 'bad';
  return el('span', { class: kind, text: `${{ good: '●', bad: '▲', unknown: '○' }[kind]} ${state}` });
}

function sameState(member) {
  return member.diverged ? el('span', { class: 'bad', text: '▲ differs' })
    : member.compared ? el('span', { class: 'good', text: `● the same up to ${member.compared}` })
      : member.compared === null && !member.own && member.feature_level > 0 ? 'not compared yet' : '–';
}

const name = (member) => el('span', {}, el('b', { text: member.name }), member.own ? ' (this one)' : '');
const MEMBER = {
  Role: (member) => el('span', { class: `badge ${member.role}`, text: member.role }),
  State: health,
  'Writes behind': (member, all) => (
    member.lag === null && all.some((one) => one.lag !== null) ? 'unknown' : count(member.lag)),
  'Feature level': (member) => count(member.feature_level || null),
  Data: sameState,
};
// What a silo knows about the other members, or what each server reports about itself.
const COLUMNS = {
  silo: {
    Member: name,
    ...MEMBER,
    'Members’ port': (member) => member.address,
    'Clients’ port': (member) => member.clients || '–',
  },
  ensemble: {
    Server: name,
    ...MEMBER,
    Term: (member) => count(member.term),
    Connections: (member) => count(member.connections),
    'Mean request': (member) => (member.latency === null ? '–' : `${number(member.latency)} ms`),
    Version: (member) => member.version ?? '–',
  },
};

function members(answer) {
  if (answer.members.length === 0) return null;
  // Columns without values are left out.
  const columns = Object.entries(COLUMNS[answer.scope])
    .filter(([, cell]) => answer.members.some((member) => cell(member, answer.members) !== '–'));
  const title = answer.scope === 'ensemble' ? 'Servers' : 'Members';
  return el('section', { class: 'card' }, el('h3', { text: title }),
    table(title, columns.map(([head]) => head),
      answer.members.map((member) => (
        { key: member.name, cells: columns.map(([, cell]) => cell(member, answer.members)) }))),
    answer.leader === null || answer.members.some((member) => member.lag !== null) ? null : el('p', { class: 'hint',
      text: `Only the leader, member ${answer.leader}, knows how far each member is behind.` }));
}

function slowRequests(list) {
  if (!list || list.length === 0) return null;
  const ms = (value) => `${count(value)} ms`;
  return el('section', { class: 'card slow' }, el('h3', { text: 'Slow requests' }),
    table('Slow requests', ['When', 'Request', 'Took', 'Until its turn', 'Leader', 'This disk', 'A majority', 'Answer',
      'Client'],
      list.toReversed().map((one) => ({ key: `${one.timestamp} ${one.session_id}`, cells: [
        el('span', {}, ago(one.timestamp), ' ago'), el('span', { class: 'mono', text: one.request }),
        el('b', { text: ms(one.total_ms) }), ms(one.queue_ms), ms(one.forward_ms), ms(one.sync_ms),
        ms(one.commit_ms), ms(one.apply_ms), `${one.client}, ${one.session_id}`] }))),
    el('p', { class: 'hint', text: 'The largest part shows the cause: the load of this silo, the network to the '
      + 'leader, this disk, the other members, or the request itself.' }));
}

function facts(answer) {
  const { figures } = answer;
  const snapshot = answer.last_snapshot;
  const own = answer.scope === 'silo';
  return el('div', { class: 'groups' },
    group('Data', [
      fact('Znodes', count(figures.znode_count)), fact('Size', bytes(figures.approximate_data_size)),
      fact('Tree in use',
        fullness(100 * figures.coord_tree_bytes / figures.coord_tree_max_bytes, figures.coord_tree_max_bytes)),
      fact('Ephemeral', count(figures.ephemerals_count)), fact('Last zxid', answer.last_zxid),
      fact('Term', count(figures.coord_term)), fact('Feature level', count(figures.coord_feature_level))]),
    group('Clients', [
      fact('Sessions', count(figures.global_sessions), 'of all members'),
      fact(own ? 'Connections here' : 'Connections', count(figures.num_alive_connections)),
      fact(own ? 'Watches here' : 'Watches', count(figures.watch_count)),
      fact('Waiting requests', count(figures.outstanding_requests)),
      fact('Sessions expired', count(figures.stale_sessions_expired), 'since the start')]),
    own ? group('Log and snapshots', [
      fact('Disk free', bytes(figures.coord_disk_free_bytes), answer.data_directory),
      fact('Log', bytes(figures.coord_log_bytes)),
      fact('Snapshots', bytes(figures.coord_snapshot_bytes)),
      fact('Newest snapshot', snapshot?.timestamp > 0 ? el('span', {}, ago(snapshot.timestamp), ' ago') : 'none yet'),
      fact('Up to zxid', snapshot?.zxid ?? '–')]) : null,
    own ? group('Process', [
      fact('Up for', duration(figures.uptime)), fact('Memory', bytes(figures.coord_resident_bytes)),
      fact('Heap', bytes(figures.coord_heap_bytes)), fact('Open files', count(figures.open_file_descriptor_count)),
      fact('Version', answer.version.split(',')[0].split('orleans.coord.').at(-1))]) : null);
}

function headline(answer) {
  const term = answer.figures.coord_term ? `term ${count(answer.figures.coord_term)}` : null;
  const since = answer.election ? el('span', { 'aria-live': 'off' }, 'for ', ago(answer.election.timestamp)) : null;
  const join = (parts) => parts.filter((part) => part !== null).flatMap((part, i) => (i ? [' · ', part] : [part]));
  if (answer.state === 'standalone') return ['One server, alone', ['It has no other members.']];
  if (answer.leader === null && answer.scope === 'ensemble') {
    // The leader may be a server that was not named.
    return answer.members.every((member) => member.well === false)
      ? ['No clients are served', ['That requires a majority of the members.']]
      : ['None of these servers is the leader', ['Another member may be the leader, or an election is under way.']];
  }
  if (answer.leader === null || answer.state === 'silent') {
    return ['There is no leader', join(['Writes wait until a majority of the members elects a leader', term])];
  }
  const who = answer.scope === 'ensemble' ? answer.leader
    : `Member ${answer.leader}${answer.leader === String(answer.id) ? ', this one,' : ''}`;
  return [`${who} leads`, join([since, term])];
}

function backup({ figures, scope, now }) {
  if (figures.coord_backup_age_ms === undefined || figures.coord_backup_age_ms === null) {
    return scope === 'silo' ? ['No backups are set up.'] : [];
  }
  return figures.coord_backup_zxid > 0
    ? ['Last backup: ', ago(now - figures.coord_backup_age_ms),
      ` ago, up to zxid 0x${figures.coord_backup_zxid.toString(16)}`]
    : ['Last backup: none yet'];
}

function glance(answer, found) {
  const [title, more] = headline(answer);
  return status([el('h2', { text: title }), el('p', { class: 'hint' }, more),
    el('p', { class: 'hint', id: 'backup', 'aria-live': 'off' }, backup(answer))], answer, found);
}

/** The view. */
export function overview(main, { state }) {
  const top = el('div', { 'aria-live': 'polite' });
  const ensemble = el('div');
  const hosts = el('div');
  const slow = el('div');
  const rest = el('div');
  const charts = [
    new Chart('Requests', '/s', [['requests', 'a second']]),
    new Chart('Request time, ms', 'ms', [['p50', 'median'], ['p99', 'p99']]),
    new Chart('Sync of the log, ms', 'ms', [['sync50', 'median'], ['sync99', 'p99']]),
    new Chart('Garbage collection', '/s', [['collections', 'a second'], ['pause', 'ms/s paused']]),
  ];
  const spans = Object.keys(SPANS).map((text) => el('button', { type: 'button', text, onclick: () => {
    span = text;
    draw();
  } }));
  function draw() {
    spans.forEach((one) => one.setAttribute('aria-pressed', String(one.textContent === span)));
    charts.forEach((chart) => chart.draw(history, number, SPANS[span]));
  }
  main.append(top, ensemble, hosts, el('div', { class: 'row heading' }, el('h2', { text: 'Load' }),
    el('div', { class: 'choices end', role: 'group', 'aria-label': 'Time shown' }, spans)),
    el('div', { class: 'charts' }, charts.map((chart) => chart.element)), slow,
    el('h2', { text: 'Figures' }), rest);
  let last = null;
  // These can take as long as an outage lasts, and the servers' state must not wait for them.
  const found = aside(troubles, () => last && render(top, glance(last, found.answer)));
  const listed = aside(() => get('processes').catch(() => ({})), () => render(hosts, processes(listed.answer)));
  return {
    isAboutServers: true,
    async refresh() {
      found.ask();
      listed.ask();
      const answer = await get('overview', { since: history.at(-1)?.at ?? 0 });
      if (answer.error) throw new Error(answer.error);
      if (top.isConnected) render(state, answer.id ? `Member ${answer.id}, ${answer.state}` : answer.state);
      render(top, glance(answer, found.answer));
      render(ensemble, members(answer));
      render(slow, slowRequests(answer.slow_requests));
      render(rest, facts(answer));
      const newest = history.at(-1)?.at ?? 0;
      history.push(...(answer.points ?? (last ? [point(last, answer)] : [])).filter((one) => one.at > newest));
      while (history[0]?.at < answer.now - HOUR_MS) history.shift();
      last = answer;
      draw();
    },
  };
}
