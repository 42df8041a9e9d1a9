// What nodes do in the background, what went wrong, and repairs by order.
import { el, fill, get, post, bytes, count, ago, form, confirm, dialog, attempt, table, note, named, query } from './lib.js';
import { panel, refresh, view } from './view.js';
import { may } from './user.js';
import { icon } from './chart.js';

const repairs = [['scrub', 'Scrub: verify all blocks, and repair corrupt ones'], ['tables', 'Compare metadata with the other replicas'], ['blocks', 'Find missing and surplus blocks'], ['counters', 'Recount the objects of all buckets'],
  ['rebalance', 'Rebalance blocks over the disks of each node'], ['lifecycle', 'Apply lifecycle rules now'], ['versions', 'Drop versions whose object is gone'], ['multipartUploads', 'Drop parts whose upload is gone'],
  ['blockRefs', 'Drop references to blocks whose version is gone'], ['blockRc', 'Recount the references of all blocks'], ['aliases', 'Repair aliases of buckets'], ['clearResyncQueue', 'Clear the resync queue; the next comparison fills the queue again']];

const state = (w) => typeof w.state === 'string' ? w.state : 'resting';
const busy = (w) => w.state !== 'idle' && w.state !== 'done' || w.consecutiveErrors > 0 || w.queueLength > 0;

// postToAllNodes runs an operation on every node, and throws if any of them fails. The Admin API reports
// such failures in a response with status 200.
async function postToAllNodes(operation, body) {
  const answer = await post(operation, body, { node: '*' });
  const errors = Object.values(answer.error);
  if (errors.length === 0) return answer;

  const nodes = errors.length + Object.keys(answer.success).length;
  const outcome = errors.length < nodes ? `This took effect on only ${nodes - errors.length} of ${nodes} nodes` : 'This failed';
  throw new Error(`${outcome}: ${[...new Set(errors)].join('; ')}`);
}

const loadStatus = () => may('GetClusterStatus') ? get('GetClusterStatus') : { nodes: [] };

// byNode loads an answer of all nodes as one list, with the name of its node in each entry.
async function byNode(request) {
  const [got, { nodes }] = await Promise.all([request, loadStatus()]);
  const names = new Map(nodes.map((n) => [n.id, `${n.service} on ${n.hostname || n.id.slice(0, 16)}`]));
  const called = (id) => names.get(id) || id.slice(0, 16);
  return { list: Object.entries(got.success).flatMap(([node, l]) => l.map((entry) => ({ ...entry, node, nodeName: called(node) }))),
    errors: Object.entries(got.error).map(([id, e]) => called(id) + ': ' + e) };
}

const warnings = (errors) => errors.map((e) => el('p', { class: 'warn wrap' }, e));

function workerTable({ list, errors, showIdle }) {
  const some = showIdle ? list : list.filter(busy);
  return [some.length === 0 && errors.length === 0 ? el('div', { class: 'empty' }, icon('good'), el('p', {}, 'No work is queued. Nodes compare their replicas and verify blocks automatically.'))
    : table([['Worker', 'name'], ['Node', 'optional'], ['State'], ['Queue', 'number'], ['Progress', 'optional']], some.slice(0, 300).map((w) => [w.name, w.nodeName,
      w.consecutiveErrors > 0 ? el('span', { class: 'bad' }, 'fails: ' + (w.lastError?.message || '')) : state(w), w.queueLength ? count(w.queueLength) : '', w.progress || (w.nextRun ? 'next ' + ago(w.nextRun) : '')]), 'No work is queued on the nodes that answered.'),
  warnings(errors)];
}

function damageCard({ list: damaged, errors }) {
  const retry = () => attempt(() => postToAllNodes('RetryBlockResync', { all: true }), 'Retrying all damaged and missing blocks.');
  return el('section', { class: 'card' }, el('div', { class: 'row' }, el('h2', {}, 'Damaged and missing blocks'), damaged.length > 0 && may('RetryBlockResync') && el('button', { class: 'end', onclick: retry }, 'Retry now')),
    damaged.length > 0 && el('p', {}, 'Blocks that could not be copied to their nodes. Most are repaired automatically once a node with a good copy is back.'),
    table([['Block', 'name'], ['Node'], ['Attempts', 'number'], ['Error', 'name'], ['']], damaged.slice(0, 200).map((b) => [b.blockHash.slice(0, 16), b.nodeName, count(b.errorCount), b.message || '',
      may('GetBlockInfo') && el('button', { class: 'plain', 'aria-label': 'Details of block ' + b.blockHash.slice(0, 16), onclick: () => whose(b) }, 'Details')]), errors.length > 0 ? 'The nodes that answered have none.' : 'There are none.', 'stacked'), warnings(errors));
}

function limitsCard({ nodes, zoneLimits = [] }) {
  const zones = [...new Set(nodes.map((n) => n.role?.zone || n.zone).filter(Boolean))].sort();
  return zones.length > 1 && el('section', { class: 'card' }, el('h2', {}, 'Bandwidth limits'),
    el('p', { class: 'dim' }, 'For background work between zones, such as repairs. Uploads and downloads are not limited.'),
    table([['Zone', 'name'], ['Sends'], ['Receives'], ['']], zones.map((zone) => {
      const l = zoneLimits?.find((x) => x.zone === zone) || { zone };
      return [zone, rate(l.send), rate(l.receive), may('SetZoneLimit') && el('button', { class: 'plain', 'aria-label': 'Change the limit of ' + zone, onclick: () => limit(l) }, 'Change')];
    }), undefined, 'stacked'));
}

const repair = () => form('Start a repair', [['type', 'Repair', repairs]], 'Next', async (v) => {
  if (!await confirm('Start the repair?', [repairs.find(([t]) => t === v.type)[1] + '.', 'The repair runs in the background on all nodes, at a lower priority than requests.', 'A repair can be repeated at any time.'], 'Start')) return false;
  await postToAllNodes('LaunchRepairOperation', { repairType: v.type === 'scrub' ? { scrub: 'start' } : v.type });
  note('Repair started.');
  return true;
});

export default async function work(place) {
  const workers = el('div', {});
  const all = el('input', { type: 'checkbox', onchange: refresh });
  fill(place, el('div', { class: 'head' }, el('h1', {}, 'Background work'), el('span', { class: 'end row' }, may('GetWorkerVariable') && el('button', { onclick: tune }, 'Settings'), may('LaunchRepairOperation') && el('button', { class: 'first', onclick: repair }, 'Start a repair'))),
    el('section', { class: 'card' }, el('div', { class: 'row' }, el('h2', {}, 'Running'), el('label', { class: 'check end' }, all, 'Show idle workers')), workers),
    may('GetClusterStatus') && panel(loadStatus, limitsCard), may('ListBlockErrors') && panel(() => byNode(get('ListBlockErrors', { node: '*' })), damageCard));
  await view(workers, async () => ({ ...await byNode(query('ListWorkers', {}, { node: '*' })), showIdle: all.checked }), workerTable);
}

const mbit = (n) => n === undefined ? 'no limit' : n === 0 ? 'nothing' : count(n / 1e6) + ' Mbit/s';
const rate = (r) => [mbit(r?.bitsPerSecond), ...(r?.hours || []).map((h) => `${h.from} to ${h.to}: ${mbit(h.bitsPerSecond)}`)].join(', ');

// limit asks how much may pass on the line of a place.
function limit(l) {
  const night = l.send?.hours?.[0] || l.receive?.hours?.[0];
  const shown = (r) => r?.hours?.find((h) => h.from === night.from && h.to === night.to);
  const number = (n) => ({ type: 'number', min: '0', step: 'any', value: n === undefined ? '' : n / 1e6 });
  return form('Bandwidth limit of ' + l.zone, [['send', 'Upload limit in Mbit/s', number(l.send?.bitsPerSecond), 'Empty: no limit.'], ['receive', 'Download limit in Mbit/s', number(l.receive?.bitsPerSecond)],
    ['from', 'Other limits from', { type: 'time', value: night?.from || '' }, 'For example at night. Empty: the same all day.'], ['to', 'until', { type: 'time', value: night?.to || '' }],
    ['sendThen', 'Upload limit in these hours, in Mbit/s', number(shown(l.send)?.bitsPerSecond)], ['receiveThen', 'Download limit in these hours, in Mbit/s', number(shown(l.receive)?.bitsPerSecond)]], 'Save', async (v) => {
    const bits = (text) => text === '' ? {} : { bitsPerSecond: Math.round(text * 1e6) };
    const hours = (text, before) => { // the form edits one period, and keeps the others
      const edited = v.from && v.to && (text !== '' || shown(before) || !night) ? [{ from: v.from, to: v.to, ...bits(text) }] : [];
      const all = before?.hours || [];
      return { hours: shown(before) ? all.flatMap((h) => h === shown(before) ? edited : h) : [...all, ...edited] };
    };
    await post('SetZoneLimit', { zone: l.zone, timeZone: l.timeZone || night ? l.timeZone : Intl.DateTimeFormat().resolvedOptions().timeZone,
      send: { ...bits(v.send), ...hours(v.sendThen, l.send) }, receive: { ...bits(v.receive), ...hours(v.receiveThen, l.receive) } });
    note(['Bandwidth limit of ', named(l.zone), ' changed.']);
  });
}

// whose shows the objects that a block belongs to, and gives it up if it is lost.
async function whose(b) {
  const got = await attempt(() => query('GetBlockInfo', { blockHash: b.blockHash }, { node: b.node }));
  const info = got?.success[b.node];
  if (!info) return;
  await dialog('Block ' + b.blockHash.slice(0, 16), (close) => [
    el('p', {}, info.present ? `The node has the block: ${bytes(info.storedBytes)}.` : 'The node does not have the block.'),
    table([['Objects that need the block', 'name']], info.versions.map((v) => [v.backlink?.object?.key || v.backlink?.upload?.key || v.versionId]), 'No object needs the block.'),
    el('div', { class: 'row' }, may('PurgeBlocks') && el('button', { class: 'danger', onclick: async () => {
      if (!await confirm('Purge the block?', ['Every object that needs the block is deleted. This cannot be undone.', 'Purge only if no node has a copy, and no disk with a copy comes back.'], 'Delete the objects', true)) return;
      if (await attempt(() => postToAllNodes('PurgeBlocks', [b.blockHash]), 'Objects that needed the block are deleted.')) close();
    } }, 'Purge'), el('button', { class: 'end', onclick: () => close() }, 'Close'))]);
}

// loadVariables returns each setting's name with its values, which may differ between nodes.
async function loadVariables() {
  const got = await query('GetWorkerVariable', { variable: null }, { node: '*' });
  const nodes = Object.values(got.success);
  const names = [...new Set(nodes.flatMap(Object.keys))].filter((n) => !/(last-completed|next-run)$/.test(n)); // those are read-only
  return names.sort().map((name) => ({ name, values: [...new Set(nodes.flatMap((variables) => variables[name] ?? []))].sort() }));
}

async function changeVariable({ name, values }) {
  const save = async ({ value }) => { await postToAllNodes('SetWorkerVariable', { variable: name, value, ifValues: values }); };
  const saved = await form(name, [['value', 'Value', { required: true, value: values[0] }]], 'Save', save);
  if (saved) note([named(name), ` is ${saved.value}.`]);
}

const variableTable = (all) => table([['Setting', 'name narrow'], ['Value', 'name narrow'], ['']], all.map((v) => [v.name, v.values.join(', '),
  may('SetWorkerVariable') && el('button', { class: 'plain', 'aria-label': 'Change ' + v.name, onclick: () => changeVariable(v) }, 'Change')]));

// tune shows and changes the variables of background work.
const tune = () => dialog('Settings of background work', (close) => [
  el('p', { class: 'dim' }, 'With a tranquility of 2, a task sleeps twice as long as it works: a higher value leaves more capacity for requests. Settings apply to all nodes, and survive restarts.'),
  panel(loadVariables, variableTable), el('div', { class: 'row' }, el('button', { class: 'first', onclick: () => close() }, 'Close'))], true);
