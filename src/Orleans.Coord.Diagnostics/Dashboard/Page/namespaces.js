// The map of silos and namespaces: where each member is, who leads, and what moves.
import { bytes, count, el } from './dom.js';
import { keepInAddress } from './address.js';
import { grid as ask, linkTo } from './api.js';
import { render } from './render.js';

const SHOWN = 200;
const MOST_PROBLEMS = 5;

// How each state of a member looks. The symbols differ, so that the colours are not needed to tell them apart.
const MARKS = {
  leader: ['★', 'leads'],
  follower: ['●', 'follows'],
  joining: ['◐', 'joins'],
  leaving: ['○', 'leaves'],
  waiting: ['◌', 'waits'],
  down: ['✕', 'down'],
  unknown: ['?', 'unknown'],
};
const FAULTS = { Stopped: 'cannot start', Failed: 'has failed', Lost: 'has lost its data' };

const several = (number, noun) => `${count(number)} ${noun}${number === 1 ? '' : 's'}`;
const serves = (member) => member.state === 'Leader' || member.state === 'Follower';

function markOf({ state, role }) {
  if (state === 'Leader' || state === 'Unknown') return state.toLowerCase();
  if (state === 'Absent' || FAULTS[state]) return 'down';
  if (role !== 'Voter') return role.toLowerCase();
  return state === 'Follower' ? 'follower' : 'waiting';
}

// The catalog links a new member to the old one only while it catches up. After that it is the newest voter.
function movesOf(members) {
  const newest = members.findLast((one) => one.role === 'Voter');
  return members.filter((one) => one.role !== 'Voter').map((one) => {
    if (one.role === 'Joining') return { from: members.find((old) => old.id === one.replaces)?.silo, to: one.silo };
    return { from: one.silo, to: newest?.id > one.id ? newest.silo : undefined };
  });
}

function moveText({ from, to }) {
  if (from === undefined) return `adds a member on silo ${to}`;
  if (to === undefined) return `removes its member from silo ${from}`;
  return from === to ? `rebuilds its member on silo ${to}` : `moves from silo ${from} to silo ${to}`;
}

/** Joins the catalog and the silos' reports. The states are those of `coord namespace list`. */
function model({ catalog, status, stale }) {
  const reports = new Map((status?.silos ?? []).map((silo) => [silo.id, silo]));
  const spaces = (catalog?.namespaces ?? []).map((space) => {
    const members = space.members.map((member) => {
      const report = reports.get(member.silo)?.members.find((one) => one.space === space.id && one.id === member.id);
      // A silo that answers may not have heard of a new member yet.
      const state = stale ? 'Unknown' : report?.state ?? (reports.has(member.silo) ? 'Waiting' : 'Absent');
      return { ...member, state, fault: report?.fault };
    });
    const voters = members.filter((one) => one.role === 'Voter');
    const moves = movesOf(members);
    const state = stale ? 'unknown' : !members.some((one) => one.state === 'Leader') ? 'no leader'
      : !voters.every(serves) || voters.length < space.size ? 'degraded'
        : moves.length > 0 ? 'moving' : 'healthy';
    return { ...space, members, moves, state, serving: voters.filter(serves).length };
  });
  const ids = new Set([...reports.keys(), ...spaces.flatMap((space) => space.members.map((one) => one.silo))]);
  const silos = [...ids].sort((a, b) => a - b).map((id) => {
    const own = spaces.flatMap((space) => space.members.filter((one) => one.silo === id).map((one) => [space, one]));
    return {
      id, zone: reports.get(id)?.zone, offered: reports.get(id)?.memoryBytes, members: own.length,
      leaders: own.filter(([, one]) => one.state === 'Leader').length,
      used: own.reduce((sum, [space]) => sum + space.memoryBytes, 0),
      state: stale ? 'unknown' : !reports.has(id) ? 'absent' : catalog?.drained.includes(id) ? 'drained' : 'up',
    };
  });
  return { spaces, silos };
}

function problems({ spaces, silos }, stale) {
  return [
    ...(stale ? ['The reports are old, so the state of the namespaces is unknown, and nothing is moved or healed. '
      + 'The default tree has no leader, or silos are outside their Orleans cluster.'] : []),
    ...spaces.filter((space) => space.state === 'no leader').map((space) => (
      `${space.name} has no leader, so its clients wait. It needs a majority of its ${space.size} members.`)),
    ...silos.filter((silo) => silo.state === 'absent').map((silo) => (
      `Silo ${silo.id} does not answer. If it stays away for Coord:HealAfterMs, other silos rebuild its `
        + `${several(silo.members, 'member')}.`)),
    ...spaces.flatMap((space) => space.members.filter((one) => FAULTS[one.state]).map((one) => (
      `The member of ${space.name} on silo ${one.silo} ${FAULTS[one.state]}. ${one.fault ?? ''}`))),
  ];
}

function glance(grid, stale) {
  const found = problems(grid, stale);
  const tally = ['healthy', 'moving', 'degraded', 'no leader', 'unknown']
    .map((state) => [state, grid.spaces.filter((space) => space.state === state).length])
    .filter(([, number]) => number > 0)
    .map(([state, number]) => `${count(number)} ${state === 'no leader' ? 'without a leader' : state}`);
  const any = (state) => grid.spaces.some((space) => space.state === state);
  const level = stale || any('no leader') ? 'alarm' : found.length > 0 ? 'caution' : 'calm';
  const more = found.length > MOST_PROBLEMS ? [`And ${count(found.length - MOST_PROBLEMS)} more.`] : [];
  return el('section', { class: `card status ${level}` },
    el('div', {},
      el('h2', { text: `${several(grid.spaces.length, 'namespace')} on ${several(grid.silos.length, 'silo')}` }),
      el('p', { class: 'hint', text: tally.join(' · ') || 'The command coord namespace create makes one.' })),
    found.length > 0
      ? el('ul', { class: 'warnings' }, [...found.slice(0, MOST_PROBLEMS), ...more].map((text) => el('li', { text })))
      : any('degraded') ? null : el('p', { class: 'fine', text: '✓ No problems found.' }));
}

const mark = (kind, title) => el('span', { class: `mark ${kind}`, title: title ?? false },
  el('span', { 'aria-hidden': 'true', text: MARKS[kind][0] }), el('span', { class: 'word', text: MARKS[kind][1] }));

function siloHead(silo) {
  const note = silo.state === 'up' ? silo.zone : silo.state;
  return el('th', { scope: 'col', class: silo.state },
    el('b', {}, el('span', { class: 'word', text: 'Silo ' }), String(silo.id)), el('small', { text: note ?? '' }));
}

function siloFoot(silo) {
  const memory = silo.offered === undefined ? bytes(silo.used) : `${bytes(silo.used)} of ${bytes(silo.offered)}`;
  return el('td', { class: silo.state },
    el('small', {}, el('b', { text: String(silo.members) }), el('span', { class: 'word' },
      silo.members === 1 ? ' member' : ' members', `, ${silo.leaders} leading`)),
    silo.offered === undefined ? null
      : el('progress', { max: silo.offered, value: silo.used, title: memory, 'aria-label': 'Memory of members' }),
    el('small', { class: 'word', text: memory }));
}

// A move is a line from the old member to the new one. Each cell draws its left half, its right half, or both.
function lineThrough(id, moves) {
  return moves.filter(({ from, to }) => from !== undefined && to !== undefined).flatMap(({ from, to }) => {
    const [low, high] = from < to ? [from, to] : [to, from];
    return [id > low && id <= high ? 'west' : '', id >= low && id < high ? 'east' : '',
      id === to && from !== to ? (from < to ? 'from-west' : 'from-east') : ''];
  }).join(' ');
}

function row(space, silos, link) {
  const tone = { healthy: 'good', moving: 'moves', degraded: 'warn', 'no leader': 'bad', unknown: 'bad' }[space.state];
  const state = space.state === 'degraded' ? `degraded: ${space.serving} of ${space.size} serve` : space.state;
  return el('tr', { key: space.name, 'data-name': space.name },
    el('th', { scope: 'row' },
      link(space) ? el('a', { href: link(space), text: space.name }) : el('b', { text: space.name }),
      el('small', { class: 'word', text: `port ${space.port || 'none'} · ${bytes(space.memoryBytes)}` }),
      space.state === 'moving' ? null : el('small', { class: tone, text: state }),
      space.moves.map((move) => el('small', { class: 'moves', text: moveText(move) }))),
    silos.map((silo) => el('td', { class: `${silo.state} ${lineThrough(silo.id, space.moves)}` },
      el('span', { class: 'marks' }, space.members.filter((one) => one.silo === silo.id).map((one) => (
        mark(markOf(one), `Member ${one.id}: ${one.role}, ${one.state}. ${one.fault ?? ''}`.trim())))))));
}

/** The view. */
export function namespaces(main, { filter: given }) {
  const top = el('div', { 'aria-live': 'polite' });
  const filter = el('input', { type: 'search', placeholder: 'Name', 'aria-label': 'Filter namespaces', hidden: true,
    value: given });
  const map = el('table', { class: 'map' });
  const left = el('p', { class: 'hint', role: 'status' });
  main.append(top, el('section', { class: 'card' }, filter,
    el('div', { class: 'scroll', role: 'region', 'aria-label': 'Members by silo', tabindex: '0' }, map), left,
    el('p', { class: 'legend', 'aria-hidden': 'true' }, Object.keys(MARKS).map((kind) => mark(kind)))));
  let grid = { spaces: [], silos: [] };
  let answer = {};

  function draw() {
    const found = grid.spaces.filter((space) => space.name.includes(filter.value.trim()));
    // If not all fit, those that need attention come first.
    const calm = (space) => found.length > SHOWN && space.state === 'healthy';
    // A silo serves the dashboard of each namespace of which it has a member.
    const link = (space) => space.members.some((one) => one.silo === answer.silo && serves(one)) && linkTo(space.name);
    filter.hidden = grid.spaces.length <= 12 && filter.value === '';
    render(left, found.length > SHOWN ? `${SHOWN} of ${count(found.length)} are shown.` : '');
    render(map,
      el('thead', {}, el('tr', {}, el('th', { scope: 'col', text: 'Namespace' }), grid.silos.map(siloHead))),
      el('tbody', {}, found.toSorted((a, b) => calm(a) - calm(b)).slice(0, SHOWN)
        .map((space) => row(space, grid.silos, link))),
      el('tfoot', {}, el('tr', {}, el('th', { scope: 'row', text: 'Load' }), grid.silos.map(siloFoot))));
  }

  filter.addEventListener('input', () => {
    keepInAddress('namespaces', filter.value.trim());
    draw();
  });
  return {
    isAboutServers: true,
    async refresh() {
      const next = await ask();
      if (next.error) throw new Error(next.error);
      [answer, grid] = [next, model(next)];
      render(top, glance(grid, next.stale));
      draw();
    },
  };
}
