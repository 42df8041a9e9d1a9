// Is everything well, and if not, what to do; what the cluster does now and did in the last day.
import { el, fill, redraw, get, bytes, count, plural, ago, span, tile } from './lib.js';
import { panel, refresh, view } from './view.js';
import { link } from './route.js';
import { may } from './user.js';
import { icon, disk, spark, chart } from './chart.js';
import { backupLines } from './backup.js';
import { lostLoader, lostCard } from './lost.js';
import { summary } from './buckets.js';
import { diskCard, safer, sharedCard } from './safety.js';

const states = { healthy: ['good', 'Healthy'], degraded: ['warn', 'Degraded: all requests are served, but the cluster needs attention'], unavailable: ['bad', 'Unavailable: some requests fail'] };

// advice lists the problems, followed by the advice for joined machines.
function advice({ problems = [], advice: forMachines = [] }) {
  return [
    ...problems.map((p) => [el('strong', {}, p.name), ` (${p.severity}, began ${ago(p.since)})`, p.message.split('\n').map((line) => el('div', { class: 'wrap' }, line)), el('div', { class: 'small' }, 'Next step: ' + p.nextStep)]),
    ...forMachines];
}

function headline(health) {
  if (health.status === 'unavailable' && health.readable) return ['bad', 'Read-only: writes are refused'];
  if (health.problems?.some((p) => p.severity === 'critical')) return states.unavailable;
  return health.status === 'healthy' && health.warnings.length ? ['warn', 'Healthy, with warnings'] : states[health.status];
}

function banner(health) {
  const [tone, text] = headline(health);
  const todo = advice(health);
  return el('div', { class: 'banner ' + tone }, icon(tone), el('div', {}, el('p', {}, el('strong', {}, text)),
    todo.length > 0 ? el('ul', {}, todo.slice(0, 12).map((t) => el('li', {}, t)), todo.length > 12 && el('li', {}, `and ${count(todo.length - 12)} more`))
      : el('p', { class: 'dim small' }, `${plural(health.connectedNodes, 'node')} up, and all replicas are in place.`)));
}

const mostNodes = 12; // of a zone; those that are not well come first

function zones(status, rates) {
  const all = new Map();
  for (const n of status.nodes) {
    const zone = n.role?.zone || n.zone || 'elsewhere';
    all.set(zone, [...(all.get(zone) || []), n]);
  }
  const ill = (n) => !n.isUp || n.failing ? 0 : 1;
  const rate = (n) => rates.get(`${n.hostname} ${n.addr}`);
  return el('div', { class: 'zones' }, [...all].sort(([a], [b]) => a.localeCompare(b)).map(([zone, nodes]) => {
    const busy = nodes.map(rate).filter(Boolean);
    return el('section', { class: 'card', 'aria-label': 'Zone ' + zone }, el('h3', {}, zone),
      el('span', { class: 'dim small' }, plural(nodes.length, 'node'), busy.length > 0 && `, ${flow(busy.reduce((n, r) => n + r.requestsPerSecond, 0))} requests/s, ${bytes(busy.reduce((n, r) => n + r.bytesInPerSecond + r.bytesOutPerSecond, 0))}/s`),
      nodes.sort((a, b) => ill(a) - ill(b) || a.service.localeCompare(b.service)).slice(0, mostNodes).map((n) => el('div', { class: n.isUp ? 'node' : 'node down' },
        el('div', { class: 'row' }, el('strong', {}, n.service), el('span', { class: 'dim' }, n.hostname || n.id.slice(0, 16)),
          el('span', { class: 'end tag ' + (!n.isUp || n.failing ? 'bad' : 'good') }, !n.isUp ? 'down' : n.failing ? 'read-only' : 'up')),
        n.failing && el('div', { class: 'bad small' }, n.failing), (n.dataDir || n.duty) && disk(n),
        rate(n) && el('div', { class: 'dim small' }, `${flow(rate(n).requestsPerSecond)} requests/s, ${bytes(rate(n).bytesInPerSecond)}/s in, ${bytes(rate(n).bytesOutPerSecond)}/s out`))),
      nodes.length > mostNodes && el('p', { class: 'dim small' }, `and ${count(nodes.length - mostNodes)} more`));
  }));
}

const flow = (n) => n >= 10 || n === 0 ? count(Math.round(n)) : n < 0.1 ? n.toPrecision(1) : n.toFixed(1);
const last = (values) => values.reduce((a, b) => b ?? a, null);
const sum = (values) => values.reduce((a, b) => a + (b ?? 0), 0);

// lastHour cuts the history of a day down to its last hour.
function lastHour(h) {
  const skipped = h.requests.length - 1 - 3600 / h.stepSeconds;
  const series = Object.entries(h).filter(([name, values]) => name !== 'places' && Array.isArray(values)).map(([name, values]) => [name, values.slice(skipped)]);
  return { ...h, ...Object.fromEntries(series), begin: Date.parse(h.begin) + 1000 * skipped * h.stepSeconds };
}

function latency({ timedRequests = [], timedMicros = [] }, time) {
  const words = (micros) => flow(micros / 1000) + ' ms';
  const values = timedRequests.map((n, i) => n ? timedMicros[i] / n : null);
  return values.length > 0 && el('div', { class: 'card' }, chart('Latency', [{ name: 'mean', values }], { ...time, words }),
    el('p', { class: 'dim small' }, sum(timedRequests) ? `Requests of up to 1 MiB took ${words(sum(timedMicros) / sum(timedRequests))} on average` : 'No requests of up to 1 MiB', ` in the last ${time.period}.`));
}

// charts shows the last day or hour, of the cluster or of a part of it.
function charts(day, scope, period) {
  const h = period === 'hour' ? lastHour(day) : day;
  const seconds = h.requests.map((_, i) => i === h.requests.length - 1 ? Math.max(h.lastSeconds, 30) : h.stepSeconds);
  const rate = (values) => values.map((v, i) => v === null ? null : v / seconds[i]);
  const places = h.places.filter((p) => p.requestsPerSecond !== null && (!scope.zone || p.zone === scope.zone) && (!scope.place || p.id === scope.place));
  const now = (name) => places.reduce((n, p) => n + p[name], 0);
  const time = { begin: h.begin, step: h.stepSeconds, period };
  const serves = h.requests.some((v) => v !== null);
  const whole = !scope.zone && !scope.place;
  const served = serves && [
    el('div', { class: 'card' }, chart('Requests', [{ name: 'all', values: rate(h.requests) }, ...(sum(h.failedRequests) ? [{ name: 'failed', tone: 'third', values: rate(h.failedRequests).map((n) => n || null) }] : [])], { ...time, words: (n) => flow(n) + '/s' }),
      el('p', { class: 'dim small' }, `${flow(now('requestsPerSecond'))} a second now, ${count(sum(h.requests))} in the last ${period}, of which ${count(sum(h.failedRequests))} failed.`)),
    el('div', { class: 'card' }, chart('Throughput', [{ name: 'received', values: rate(h.bytesIn) }, { name: 'sent', values: rate(h.bytesOut) }], { ...time, words: (n) => bytes(n) + '/s' }),
      el('p', { class: 'dim small' }, `${bytes(now('bytesInPerSecond'))}/s in and ${bytes(now('bytesOutPerSecond'))}/s out now; ${bytes(sum(h.bytesIn))} received and ${bytes(sum(h.bytesOut))} sent in the last ${period}.`)),
    latency(h, time)];
  const held = !whole && h.usedBytes.some((v) => v !== null) && [
    el('div', { class: 'card' }, chart('Disk space', [{ name: 'used', values: h.usedBytes }], { ...time, words: bytes }), el('p', { class: 'dim small' }, bytes(last(h.usedBytes)) + ' now, including replicas.')),
    h.objects.some((v) => v !== null) && el('div', { class: 'card' }, chart('Objects', [{ name: 'objects', values: h.objects }], { ...time, words: (n) => count(Math.round(n)) }), el('p', { class: 'dim small' }, count(last(h.objects)) + ' now, including replicas.'))];
  return el('div', { class: 'grid two' }, served, held);
}

// grown describes the change of a figure over the part of the day that was measured.
export function grown(values, stepSeconds, words) {
  const known = values.filter((v) => v !== null);
  if (known.length < 2) return 'no history yet';

  const first = values.findIndex((v) => v !== null);
  const period = first === 0 ? 'day' : span((values.length - 1 - first) * stepSeconds);
  const more = known.at(-1) - known[0];
  return `${more === 0 ? 'unchanged' : `${words(Math.abs(more))} ${more > 0 ? 'more' : 'less'}`} in the last ${period}`;
}

// upToNow replaces the newest sample, which may be minutes old, with the current figure.
const upToNow = (values, current) => [...values.slice(0, -1), current ?? values.at(-1)];

function tiles(s, h) {
  return el('div', { class: 'grid' }, tile('Objects', count(s.totalObjectCount), h && grown(upToNow(h.objects, s.totalObjectCount), h.stepSeconds, count), h && spark(h.objects)),
    tile('Stored', bytes(s.totalObjectBytes), ['in current versions', h && ', ' + grown(upToNow(h.storedBytes, s.totalObjectBytes), h.stepSeconds, bytes)], h && spark(h.storedBytes)),
    tile('Free', bytes(s.dataAvail), 'for objects, after replication'),
    may('ListBuckets') && el('a', { class: 'card', href: link('buckets') }, el('span', { class: 'label' }, 'Buckets'), el('span', { class: 'figure' }, count(s.bucketCount)), el('span', { class: 'small link' }, 'Show all')));
}

const historyIntervalMs = 10000;
// A chart under the pointer is kept this long, because a new one would lose the reader's position.
const readingMs = 60000;
const statisticsIntervalMs = 15000;

// scopeOptions lists the zones and nodes that have charts of their own.
function scopeOptions({ places }) {
  const named = (p) => `${p.service} on ${p.name}${places.filter((q) => q.name === p.name && q.service === p.service).length > 1 ? ' (' + (p.service === 'gateway' ? p.id.split(':').at(-1) : p.id.slice(0, 6)) + ')' : ''}`;
  const zones = [...new Set(places.map((p) => p.zone))].filter(Boolean);
  return [el('option', { value: '' }, 'The whole cluster'), zones.length > 0 && el('optgroup', { label: 'Zones' }, zones.map((z) => el('option', { value: 'zone ' + z }, z))),
    el('optgroup', { label: 'Nodes' }, places.map((p) => el('option', { value: 'place ' + p.id }, named(p))))];
}

// historyPanel returns the charts, and the menus for their period and scope.
function historyPanel() {
  const pick = el('select', { 'aria-label': 'Scope of the charts', onchange: refresh }, el('option', { value: '' }, 'The whole cluster'));
  const period = el('select', { 'aria-label': 'Period of the charts', onchange: refresh }, el('option', { value: 'day' }, 'Last day'), el('option', { value: 'hour' }, 'Last hour'));
  let last;
  let lastAt = 0;
  const load = async () => {
    const [kind, ...id] = pick.value.split(' ');
    const scope = kind ? { [kind]: id.join(' ') } : {};
    const loaded = { scope, span: period.value, h: await get('GetClusterHistory', scope) };
    const reading = place.matches(':hover') || place.contains(document.activeElement);
    if (reading && Date.now() - lastAt < readingMs && last.span === loaded.span && last.scope[kind] === scope[kind]) return last;
    last = loaded;
    lastAt = Date.now();
    return last;
  };
  const place = panel(load, ({ scope, span: length, h }) => {
    const chosen = pick.value;
    redraw(pick, scopeOptions(h));
    pick.value = chosen;
    return charts(h, scope, length);
  }, historyIntervalMs);
  return { place, menus: el('span', { class: 'end row' }, period, pick) };
}

const wholeHistory = () => may('GetClusterHistory') ? get('GetClusterHistory') : null;
const nodesSection = ([status, h]) => [el('h2', {}, 'Nodes'), zones(status, new Map((h?.places || []).filter((p) => p.requestsPerSecond !== null).map((p) => [p.id, p])))];

export default async function overview(place) {
  const head = el('div', {});
  const history = may('GetClusterHistory') && historyPanel();
  fill(place, el('div', { class: 'head' }, el('h1', {}, 'Overview'), history.menus), head,
    may('ListLostObjects') && panel(lostLoader(), lostCard),
    may('GetBackupStatus') && panel(() => Promise.all([get('GetClusterHealth'), get('GetBackupStatus')]), backupLines),
    may('GetClusterStatistics') && panel(() => Promise.all([get('GetClusterStatistics'), wholeHistory()]), ([s, h]) => tiles(s, h), statisticsIntervalMs),
    may('ListBuckets') && summary(), history.place,
    may('GetClusterStatus') && panel(() => Promise.all([get('GetClusterStatus'), wholeHistory()]), nodesSection));
  await view(head, () => Promise.all([get('GetClusterHealth'), may('GetClusterLayout') && get('GetClusterLayout')]),
    ([health, layout]) => [banner(health), health.disks ? diskCard(health.disks) : layout && safer(layout), sharedCard(health)]);
}
