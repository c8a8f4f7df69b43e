// The overview in an application: what our health checks say, what needs attention, and its processes.
import { duration, el, number } from './dom.js';
import { get } from './api.js';
import { processes } from './processes.js';
import { render } from './render.js';
import { aside, fact, fullness, group, status, troubles } from './status.js';

const CHECK_MS = 2000;

const state = ({ status: word, problem }) => el('span', { class: problem ? 'bad' : 'good', title: problem ?? false,
  text: `${problem ? '▲' : '●'} ${word.toLowerCase()}` });

// What the checks say, without the sentences that the card has already, with a link to their jobs or singletons.
function findings({ checks = [], refusal, error }, found) {
  const told = (text, { cause }) => (cause ? text.replace(cause, '').trim() : text);
  const isOnlyCount = (text) => /^(\d+ of its keys [^.]*\.)?$/.test(text);
  const warnings = checks.filter(({ problem }) => problem)
    .filter(({ problem }) => !isOnlyCount((found ?? []).reduce(told, problem))).map(({ problem }) => problem);
  return {
    warnings: [...new Set([refusal, ...warnings, error && `The health checks cannot be run. ${error}`])]
      .filter(Boolean),
    failing: Boolean(refusal) || checks.some((check) => check.severe),
  };
}

/** The view. */
export function application(main) {
  const top = el('div', { 'aria-live': 'polite' });
  const [hosts, figures] = [el('div'), el('div', { class: 'groups' })];
  main.append(top, hosts, el('h2', { text: 'Figures' }), figures);
  // The checks can say why no server answers, so they must not wait for the parts that need one.
  const health = aside(() => get('health').catch((reason) => ({ error: reason.message })), draw);
  const found = aside(troubles, draw);
  let [own, listed] = [null, {}];

  function draw() {
    render(top, status(el('h2', { text: 'This application' }), findings(health.answer ?? {}, found.answer),
      found.answer && health.answer ? found.answer : null));
    render(hosts, processes(listed, own?.process));
    const owner = listed.processes?.find((one) => one.silo?.maxTreeBytes)?.silo;
    render(figures,
      group('Health checks', (health.answer?.checks ?? []).map((check) => fact(check.name, state(check)))),
      own && group('This process', [fact('Name', own.process), fact('Session', own.session),
        fact('Session time-out', duration(own.timeout_ms))]),
      own && group('Servers', [fact('Tree in use', fullness(owner?.treePercent, owner?.maxTreeBytes)),
        fact('Round trip', `${number(own.round_trip_ms)} ms`), fact('Last zxid', own.last_zxid)]));
  }

  return {
    async refresh() {
      health.ask();
      // A read may wait for the servers for long, and no other refresh begins meanwhile.
      const checks = setInterval(() => top.isConnected && health.ask(), CHECK_MS);
      const [answer, all] = await Promise.all([get('overview'), get('processes'), found.ask()])
        .finally(() => clearInterval(checks));
      if (answer.error) throw new Error(answer.error);
      [own, listed] = [answer, all];
      draw();
    },
  };
}
