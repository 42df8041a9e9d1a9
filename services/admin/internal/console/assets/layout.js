// Which nodes hold data, and where they stand. Changes are staged, looked at, applied.
import { el, fill, get, post, bytes, count, plural, span, sized, form, confirm, change as changed, attempt, note, table, query } from './lib.js';
import { panel, view } from './view.js';
import { may } from './user.js';
import { icon, disk } from './chart.js';
import { safer, witnessDuty } from './safety.js';

const services = { blocks: 'Files', meta: 'Metadata' };
// safe says what so many copies are good for.
const safe = ({ copies, mayBeLost: lost, mayBeAway: away }) => `${copies === 1 ? 'One copy' : copies + ' copies'} of everything: ${lost.nodes ? `data survives the loss of any ${plural(lost.nodes, 'disk')}` : 'a dead disk loses data'}, and ${away.nodes ? `requests are served with any ${plural(away.nodes, 'node')} offline` : 'the data of a node that is down cannot be used'}.`;

const called = (id, n) => n?.hostname || id.slice(0, 16);

// assigned describes a role's capacity, which is the node's weight in the layout and not free space.
const assigned = (r) => `Assigned capacity: ${bytes(r.capacity)}${r.usableCapacity < 0.9 * r.capacity ? `. Smaller nodes limit its share to ${Math.round(100 * (r.usableCapacity || 0) / r.capacity)} % of that.` : ''}`;

// freeSpace is the figure that the overview shows as Free.
const freeSpace = (s) => s.dataAvail !== null && s.dataAvail !== undefined && [el('strong', {}, bytes(s.dataAvail)),
  ` can be used for new objects, after replication${s.incompleteAvailInfo ? ', not considering nodes that are down' : ''}.`];

const statisticsIntervalMs = 60000;

async function load() {
  const [l, status] = await Promise.all([get('GetClusterLayout'), may('GetClusterStatus') ? get('GetClusterStatus') : { nodes: [] }]);
  l.roles = l.roles.filter((r) => services[r.service]); // gateways and admins hold nothing
  const staged = l.stagedRoleChanges.length > 0 || l.stagedParameters;
  return { l, status, p: staged && may('PreviewClusterLayoutChanges') && await query('PreviewClusterLayoutChanges') };
}

export default async function layout(place) {
  const picture = el('div', {});
  const mayStage = may('UpdateClusterLayout');
  let dragged = null;
  const stage = async (change) => {
    await post('UpdateClusterLayout', { roles: [change] });
    note('Change staged. No data moves before you choose Apply.');
  };

  const box = (r, n, staged, zones) => {
    const new_ = staged && !staged.remove ? staged : null;
    const text = !staged ? '' : staged.remove ? 'leaves' : [new_.zone !== r.zone && `moves to ${new_.zone}`, new_.capacity !== r.capacity && `${bytes(new_.capacity)} instead of ${bytes(r.capacity)}`].filter(Boolean).join(', ') || 'stays';
    const e = el('div', { class: `node${n?.isUp ? '' : ' down'}${staged ? ' staged' : ''}`, draggable: mayStage && 'true', ondragstart: (ev) => { dragged = r; ev.dataTransfer.setData('text/plain', r.id); }, ondragend: () => { dragged = null; } },
      el('div', { class: 'row' }, el('strong', {}, services[r.service] || r.service), el('span', { class: 'dim' }, called(r.id, n)), !n?.isUp && el('span', { class: 'tag bad' }, 'down'),
        mayStage && el('button', { class: 'plain end', 'aria-label': `Change ${services[r.service]} on ${called(r.id, n)} in ${r.zone}`, onclick: () => edit(r, n, zones, stage) }, 'Change')),
      n?.isUp && disk(n), el('div', { class: 'dim small' }, r.witness ? witnessDuty : assigned(r)), staged && el('div', { class: 'small' }, el('span', { class: 'tag' }, 'staged'), ' ', text));
    return e;
  };

  const render = ({ l, status, p }) => {
    const nodes = new Map(status.nodes.map((n) => [n.id, n]));
    const staged = new Map(l.stagedRoleChanges.map((c) => [c.id, c]));
    const zones = new Map();
    for (const r of l.roles) zones.set(r.zone, [...(zones.get(r.zone) || []), r]);
    for (const c of staged.values()) if (!c.remove && !zones.has(c.zone)) zones.set(c.zone, []);
    const names = [...zones.keys()];
    const idle = status.nodes.filter((n) => !n.role && (n.service === 'meta' || n.service === 'blocks'));
    const diskSize = (n) => (n.dataPartition || n.metadataPartition)?.total;
    const arrives = [...staged.values()].filter((c) => !c.remove && !l.roles.some((r) => r.id === c.id));
    return [l.change && underWay(l.change, nodes), p ? preview(l, p, nodes) : safer(l), el('p', { class: 'dim' }, `${l.parameters?.copies > 1 ? `There are ${l.parameters.copies} copies of everything, in different zones as far as possible.` : 'There is one copy of everything: a dead disk loses data.'}${mayStage ? ' Drag a node to another zone, or choose Change.' : ''}`),
      el('div', { class: 'zones' }, [...zones].sort(([a], [b]) => a.localeCompare(b)).map(([zone, roles]) => {
        const e = el('section', { class: 'card drop', 'aria-label': 'Zone ' + zone, ondragover: (ev) => { if (dragged && dragged.zone !== zone) { ev.preventDefault(); e.classList.add('over'); } }, ondragleave: () => e.classList.remove('over'),
          ondrop: (ev) => { ev.preventDefault(); e.classList.remove('over'); if (dragged) attempt(() => stage({ id: dragged.id, zone, capacity: staged.get(dragged.id)?.capacity || dragged.capacity, tags: dragged.tags || [] })); } },
        el('h2', { class: 'place' }, zone), roles.map((r) => box(r, nodes.get(r.id), staged.get(r.id), names)),
        arrives.filter((c) => c.zone === zone).map((c) => el('div', { class: 'node staged' },
          el('div', { class: 'row' }, el('strong', {}, services[c.service || nodes.get(c.id)?.service]), el('span', { class: 'dim' }, called(c.id, nodes.get(c.id))), el('span', { class: 'tag' }, 'staged')), el('div', { class: 'dim small' }, c.witness ? 'joins as the witness' : 'joins with ' + bytes(c.capacity)))));
        return e;
      })),
      idle.length > 0 && el('section', { class: 'card' }, el('h2', {}, 'Waiting for a role'), el('p', { class: 'dim' }, 'These nodes are running, but store no data yet.'), table([['Node', 'name'], ['Zone'], ['Disk', 'number'], ['']], idle.map((n) => [`${services[n.service]} on ${called(n.id, n)}`, n.zone || '–',
        bytes(diskSize(n)), mayStage && !staged.has(n.id) && el('button', { 'aria-label': 'Add ' + called(n.id, n), onclick: () => edit({ id: n.id, zone: n.zone, capacity: diskSize(n) }, n, names, stage) }, 'Add')])))];
  };
  const options = async () => {
    const l = await get('GetClusterLayout');
    const least = l.parameters?.zoneRedundancy?.atLeast || '';
    const now = l.parameters?.consistency || 'consistent';
    const copies = l.parameters?.copies || 1;
    await form('Layout options', [['copies', 'Replication factor', { type: 'number', min: 1, max: 7, required: true, value: copies }, 'This change is staged. The cluster keeps serving while replicas are added or removed.'], ['zones', 'Minimum number of zones that replicas span', { type: 'number', min: 1, max: 7, value: least }, 'Empty: as many as possible. This is staged.'],
      ['consistency', 'Consistency', [['consistent', 'Consistent (default)'], ['degraded', 'Degraded: reads may be stale while nodes are down', now === 'degraded'], ['dangerous', 'Dangerous: losing one node may lose writes', now === 'dangerous']], 'This takes effect immediately.']], 'Next', async (v) => {
      const parameters = {};
      if (Number(v.copies) !== copies) parameters.copies = Number(v.copies);
      if (v.zones !== String(least)) parameters.zoneRedundancy = v.zones ? { atLeast: Number(v.zones) } : 'maximum';
      if (v.consistency !== now) {
        if (!await changed('Consistency', now, v.consistency, v.consistency === 'dangerous' && 'Acknowledged writes can be lost with a single disk.')) return false;
        parameters.consistency = v.consistency;
      }
      if (Object.keys(parameters).length) {
        await post('UpdateClusterLayout', { parameters });
        note('Layout options changed.');
      }
      return true;
    });
  };
  fill(place, el('div', { class: 'head' }, el('h1', {}, 'Layout'), mayStage && el('button', { class: 'end', onclick: () => attempt(options) }, 'Options')), picture);
  await view(picture, load, render);
  if (may('GetClusterStatistics')) picture.before(panel(() => get('GetClusterStatistics'), (s) => el('p', {}, freeSpace(s)), statisticsIntervalMs));
}

async function edit(r, n, zones, stage) {
  const known = r.service !== undefined;
  await form(`${services[n?.service || r.service]} on ${called(r.id, n)}`, [['zone', 'Zone', { value: r.zone || '', required: true, spellcheck: 'false' }, 'A zone is a group of nodes that can fail together, such as a rack or a site. ' + (zones.length ? `Zones so far: ${zones.join(', ')}.` : '')],
    ['capacity', 'Capacity', { ...sized(r.capacity), required: true, placeholder: '4TB' }], known && ['remove', 'Remove the node from the cluster', { type: 'checkbox' }, 'The data moves to other nodes first. Leave the node running until the layout change is done.']], 'Stage',
  (v) => stage(v.remove ? { id: r.id, remove: true } : { id: r.id, zone: v.zone.trim(), capacity: v.capacity, tags: r.tags || [] }));
}

// effects lists in sentences what the previewed changes would do.
export function effects(p) {
  const o = p.outlook;
  const files = (p.services || []).find((s) => s.service === 'blocks');
  return [files && (files.usableCapacityAfter === files.usableCapacityBefore ? `The assigned capacity stays at ${bytes(files.usableCapacityAfter)}, after replication.` : `The assigned capacity changes from ${bytes(files.usableCapacityBefore)} to ${bytes(files.usableCapacityAfter)}, after replication.`),
    (o.before.copies !== o.after.copies || o.before.witness !== o.after.witness) && o.before.copies > 0 && safe(o.after), o.after.witness && !o.before.witness && witnessDuty,
    o.copiedBytes > 0 ? `${bytes(o.copiedBytes)} will be copied in the background. At ${o.mbit} Mbit/s that takes ${span(o.seconds)}.` : 'Nothing has to move.',
    files && `Each file is stored in at least ${plural(files.leastZonesOfAPartition, 'zone')}.`].filter(Boolean);
}

// machinesWithFiles counts zones, because a joined machine is a zone of its own by default.
const machinesWithFiles = ({ roles }) => new Set(roles.filter((r) => r.service === 'blocks' && r.capacity > 0 && !r.witness).map((r) => r.zone)).size;

function preview(l, p, nodes) {
  const revert = () => attempt(() => post('RevertClusterLayout', {}), 'Staged changes reverted.');
  if (p.error) return el('section', { class: 'banner bad' }, icon('bad'), el('div', {}, el('p', {}, el('strong', {}, 'This cannot be applied. '), p.error), el('div', { class: 'row' }, may('RevertClusterLayout') && el('button', { onclick: revert }, 'Revert'))));
  const says = effects(p);
  const secondCopy = may('UpdateClusterLayout') && p.outlook.after.copies === 1 && l.parameters?.copies === 1 && machinesWithFiles(p.newLayout) > 1;
  const stageSecondCopy = () => attempt(() => post('UpdateClusterLayout', { parameters: { copies: 2 } }), 'A second copy is staged.');
  const apply = async () => {
    if (!await confirm('Apply the changes?', [...says, secondCopy && 'There is still one copy of everything: a dead disk loses data.', 'Leave all nodes running until the layout change is done.'], 'Apply')) return;
    await attempt(() => post('ApplyClusterLayout', { version: l.version + 1 }), 'Layout change started.');
  };
  return el('section', { class: 'card', 'data-version': l.version }, el('h2', {}, 'Staged, not applied yet'), el('ul', {}, says.map((t) => el('li', {}, t))),
    secondCopy && el('div', { class: 'banner warn offer' }, el('div', {}, el('strong', {}, 'This keeps one copy of everything.'), ' With a second copy, a dead disk loses nothing, but the store holds less, and requests fail while one of two machines is offline.'),
      el('button', { onclick: stageSecondCopy }, 'Keep two copies')),
    p.moves?.length > 0 && el('details', {}, el('summary', { class: 'small' }, 'Data that moves'), table([['From', 'name'], ['To', 'name'], ['Partitions', 'number'], ['Estimated size', 'number']], p.moves.slice(0, 50).map((m) => [called(m.from, nodes.get(m.from)) + ' ' + m.from.slice(0, 4), called(m.to, nodes.get(m.to)) + ' ' + m.to.slice(0, 4), count(m.partitions), bytes(m.bytesAtMost)]))),
    el('div', { class: 'row' }, may('ApplyClusterLayout') && el('button', { class: 'first', onclick: apply }, 'Apply'), may('RevertClusterLayout') && el('button', { onclick: revert }, 'Revert')));
}

function underWay(c, nodes) {
  const waiting = [...new Set(c.services.flatMap((s) => (s.waitingFor || []).map((w) => w.node)))].filter((id) => id && !nodes.get(id)?.isUp);
  return el('section', { class: 'card' }, el('h2', {}, 'A change is under way'), c.services.map((s) => el('div', {}, el('div', { class: 'row' }, el('strong', {}, services[s.service] || s.service), el('span', { class: 'dim' }, s.phase),
    el('span', { class: 'end dim small' }, `${count(s.partitionsDone)} of ${count(s.partitionsTotal)}${s.bytesTotal ? ', ' + bytes(s.bytesDone) + ' of ' + bytes(s.bytesTotal) : ''}${s.estimateSeconds ? ', ' + span(s.estimateSeconds) + ' left' : ''}`)),
  el('progress', { max: Math.max(s.partitionsTotal, 1), value: s.partitionsDone, 'aria-label': services[s.service] }))),
  waiting.length > 0 && el('p', { class: 'warn' }, `The layout change waits for ${waiting.map((id) => called(id, nodes.get(id))).join(', ')}, which ${waiting.length > 1 ? 'are' : 'is'} down.`),
  el('div', { class: 'row' }, may('AbortClusterLayoutChange') && el('button', { onclick: async () => {
    if (await confirm('Abort the layout change?', ['New replicas are discarded, and the previous layout is restored.'], 'Abort', true)) await attempt(() => post('AbortClusterLayoutChange', { version: c.version }), 'Layout change aborted.');
  } }, 'Abort'), waiting.length > 0 && may('ClusterLayoutSkipDeadNodes') && el('button', { class: 'danger', onclick: async () => {
    if (await confirm('Skip nodes that are down?', ['Only for nodes that never come back: data that no other node holds is lost.'], 'Skip nodes', true)) await attempt(() => post('ClusterLayoutSkipDeadNodes', { version: c.version, allowMissingData: false }), 'The layout change continues without the nodes that are down.');
  } }, 'Skip nodes that are down')));
}
