// How much would a cluster hold, and what would it survive?
import { el, fill, get, onLabel as bytes, count, plural, span, tile, query, attempt } from './lib.js';
import { refresh, view } from './view.js';
import { may } from './user.js';
import { bar, icon } from './chart.js';

const units = { '': 1e12, kb: 1e3, mb: 1e6, gb: 1e9, tb: 1e12, pb: 1e15, gib: 2 ** 30, tib: 2 ** 40, g: 1e9, t: 1e12 };

// apart takes a list apart, unless its comma is that of a number: 4,4,8 and 4TB,8TB are
// lists, and 1,5TB is 1.5TB.
function apart(text) {
  const items = text.split(',').filter(Boolean);
  if (!/\d,\d/.test(text)) return items;
  const bare = items.filter((i) => /\d$/.test(i)).length, last = /\d$/.test(items.at(-1));
  if (items.length === 2 && bare === 1 && !last) return [items.join('.')];
  if (items.length > 2 && (bare === items.length || bare === items.length - 1 && !last)) return items;
  throw new Error(`“${text}” could be one number or several: write 1.5TB, and a space between machines.`);
}

// parse reads machines as hangar plan does, and as people write them: 4, 4, 8 TB or
// home:4TB+8TB, rack1:12x16TB.
export function parse(text) {
  const words = text.replace(/([\d.])\s+([kmgtp]i?b?)\b/gi, '$1$2').split(/[\s;]+/).flatMap(apart).filter(Boolean);
  if (words.length === 0) throw new Error('Write the size of each disk, such as 4, 4, 8.');
  return words.map((word, i) => {
    const at = word.lastIndexOf(':');
    const disks = word.slice(at + 1).split('+').flatMap((d) => {
      const m = d.toLowerCase().match(/^(?:(\d+)x)?(\d+(?:\.\d+)?)([a-z]*)$/);
      const size = m && m[2] * units[m[3]];
      if (!(size > 0)) throw new Error(`“${d}” is not a size: write 4, 4TB, or 12x16TB for twelve disks.`);
      return Array(Math.min(Number(m[1] || 1), 1000)).fill(Math.round(size));
    });
    return { name: String(i + 1), zone: at < 0 ? '' : word.slice(0, at), disks };
  });
}

const chance = (p) => p < 1e-15 ? 'negligible' : '1 in ' + Number((1 / p).toPrecision(2)).toLocaleString('en');
// about rounds what nobody can know exactly.
const about = (n) => count(Number(n.toPrecision(2)));
const missing = (t, unit = 'machine') => t.nodes === 0 ? 'none' : `any ${t.nodes > 1 ? plural(t.nodes, unit) : 'one ' + unit}${t.zones ? `, or every machine in ${t.zones > 1 ? plural(t.zones, 'zone') : 'one zone'}` : ''}`;
const inCopies = (n) => n === 1 ? 'one copy' : `${n} copies`;

function answer(f, unit) {
  const a = f.assumed;
  const uneven = f.nodes.some((n) => !n.limits);
  const places = f.nodes.some((n) => n.zone);
  const most = Math.max(...f.nodes.map((n) => n.capacityBytes));
  return [
    el('div', { class: 'card' }, el('p', {}, el('span', { class: 'figure' }, bytes(f.usableBytes) + ' usable'), el('span', { class: 'dim' }, `with ${inCopies(f.copies)}. ${f.choices.map((c) => `With ${inCopies(c.copies)}: ${bytes(c.usableBytes)}.`).join(' ')}`)),
      f.needs.objects > f.objects && el('p', { class: 'bad' }, `${count(f.needs.objects)} objects of ${bytes(a.objectBytes)} do not fit: ${count(f.objects)} do.`),
      f.nodes.slice(0, 60).map((n, i) => el('div', { class: 'machine' }, el('div', { class: 'row' }, el('strong', {}, unit === 'disk' ? `Disk ${i + 1}` : n.zone || `Machine ${i + 1}`), el('span', { class: 'dim' }, bytes(n.capacityBytes)), el('span', { class: 'end small ' + (n.limits && uneven ? 'warn' : 'dim') }, n.limits ? uneven ? 'Limits the capacity' : 'Fully used' : `${bytes(n.capacityBytes - n.usedBytes)} unused`)),
        bar('', n.usedBytes / most, (n.capacityBytes - n.usedBytes) / most))), f.nodes.length > 60 && el('p', { class: 'dim' }, `and ${count(f.nodes.length - 60)} more`)),
    el('div', { class: 'grid wide3' },
      tile('May be offline without an outage', missing(f.mayBeAway, unit), f.witness && `${f.witness.planned ? 'The witness' : `With a witness, a small machine in another zone: ${missing(f.witness.mayBeAway)}. It`} needs ${bytes(f.witness.bytes)} of disk, and room for new writes while a machine is offline.`), tile('May be lost without data loss', missing(f.mayBeLost, unit), f.mayBeLost.zones === 0 && (places ? 'Losing a site can lose data.' : 'Losing a site can lose data, unless the machines are in different zones.')),
      tile('Chance of losing a given file within a year', chance(f.objectLossPerYear), `of losing any file: ${chance(f.anyObjectLossPerYear)}`),
      tile('Time to rebuild a disk', span(f.repairSeconds), `at ${count(a.mbit)} Mbit/s`),
      tile('Each machine needs', `${bytes(f.needs.memoryBytes)} of memory`, `and ${f.needs.cores <= 1 ? 'one CPU core' : Math.ceil(f.needs.cores) + ' CPU cores'} for ${about(f.needs.objects)} objects; their metadata takes ${bytes(f.needs.metadataBytes)} of disk space`),
      tile(`With one more ${unit} of ${bytes(f.growth.nodeBytes)}`, f.growth.usableBytes > f.usableBytes ? `${bytes(f.growth.usableBytes - f.usableBytes)} more` : 'no additional capacity', f.growth.usableBytes > f.usableBytes
        ? `${f.growth.newZone ? 'In a new zone. ' : f.growth.zone ? `In ${f.growth.zone}. ` : ''}If the cluster is full by then, rebalancing moves ${bytes(f.growth.movedBytes)} in ${span(f.growth.seconds)}.` : 'Enlarge the disks that limit the capacity.')),
    el('details', { class: 'card' }, el('summary', {}, 'Assumptions'), el('ul', {}, el('li', {}, `${+(a.diskFailures * 100).toFixed(2)} of 100 disks fail in a year, and 1 of ${count(Math.round(1 / a.zoneFailures))} sites is lost.`), el('li', {}, `A failed disk is replaced after ${span(a.attentionSeconds)}; then its replicas are rebuilt.`),
      el('li', {}, 'A file is lost if its last replica fails before another is rebuilt: replicas × failure rate, times (failure rate × repair time) for each further replica.'), el('li', {}, 'Memory and CPU estimates come from measurements of Hangar on server cores.'))),
  ];
}

export default async function plan(place) {
  const nodes = el('input', { value: '4, 4, 8', spellcheck: 'false', autocapitalize: 'off', class: 'large', 'aria-describedby': 'how' });
  const copies = el('select', {}, el('option', { value: '' }, 'default'), [1, 2, 3, 4, 5].map((n) => el('option', { value: n }, n)));
  const line = el('select', {}, [[50, '50 Mbit/s'], [100, '100 Mbit/s'], [1000, '1 Gbit/s'], [10000, '10 Gbit/s']].map(([v, t]) => el('option', { value: v, selected: v === 100 }, t)));
  const size = el('select', {}, [[16384, '16 kB: notes, mail'], [1048576, '1 MB: documents'], [5e6, '5 MB: pictures'], [1e9, '1 GB: films, backups']].map(([v, t]) => el('option', { value: v, selected: v === 1048576 }, t)));
  const objects = el('input', { type: 'number', min: 1, placeholder: 'as many as fit' });
  const kind = el('select', {}, el('option', { value: '' }, 'separate machines'), el('option', { value: 'disks' }, 'disks of one machine'));
  const out = el('div', {});
  const heard = el('p', { class: 'hide', 'aria-live': 'polite' });
  let partitions;
  let witness = false; // of this cluster
  let timer;
  const load = async () => {
    const disks = kind.value === 'disks';
    try {
      const planned = parse(nodes.value).flatMap((n) => disks ? n.disks.map((d) => ({ ...n, disks: [d] })) : n);
      return { disks, f: await query('PlanCluster', { nodes: planned, disks, copies: Number(copies.value), mbit: Number(line.value), objectBytes: Number(size.value), objects: Number(objects.value), partitions, witness: witness && Number(copies.value) % 2 === 0 }) };
    } catch (e) {
      if (e.status !== undefined && e.status !== 400) throw e;
      return { mistake: e.message };
    }
  };
  const render = ({ disks, f, mistake }) => {
    heard.textContent = mistake || `${bytes(f.usableBytes)} usable with ${inCopies(f.copies)}.`;
    return mistake ? el('div', { class: 'banner warn' }, icon('warn'), el('div', {}, mistake)) : answer(f, disks ? 'disk' : 'machine');
  };
  const soon = () => { clearTimeout(timer); timer = setTimeout(refresh, 200); };
  const present = async () => {
    const l = await get('GetClusterLayout');
    nodes.value = l.roles.filter((r) => r.service !== 'meta' && !r.witness && r.capacity > 0).map((r) => `${r.zone.replace(/[\s,;]+/g, '-')}:${Math.round(r.capacity / 1e9)}GB`).join(', ');
    partitions = l.parameters?.partitions;
    kind.value = l.roles.some((r) => r.disk) ? 'disks' : '';
    witness = l.roles.some((r) => r.witness);
    copies.value = l.parameters?.copies || '';
    await refresh();
  };
  nodes.addEventListener('input', () => { partitions = undefined; witness = false; });
  for (const i of [nodes, kind, copies, line, size, objects]) i.addEventListener('input', soon);
  fill(place, el('div', { class: 'head' }, el('h1', {}, 'Planner'), may('GetClusterLayout') && el('button', { class: 'end', onclick: () => attempt(present) }, 'Start from this cluster')),
    el('div', { class: 'card' }, el('label', {}, 'Disk sizes in TB, with a comma between machines', nodes, el('span', { class: 'hint', id: 'how' }, 'With zones: home:4, office:4, parents:8. Several disks in a machine: 4+8, or 12x16.')),
      el('div', { class: 'fields' }, el('label', {}, 'Plan for', kind), el('label', {}, 'Replication factor', copies), el('label', {}, 'Network bandwidth', line), el('label', {}, 'Average file size', size), el('label', {}, 'Number of files', objects))), heard, out);
  await view(out, load, render, Infinity); // the answer depends only on the fields
}
