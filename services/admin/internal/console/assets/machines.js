// The machines of the cluster: which may fail now, invitations and removals.
import { el, get, post, plural, named, form, confirm, dialog, copy, attempt, note, query } from './lib.js';
import { refresh, view } from './view.js';
import { restartAction } from './precondition.js';
import { link } from './route.js';
import { may } from './user.js';
import { icon } from './chart.js';
import { effects } from './layout.js';

const removalNeeds = ['RemoveMachine', 'GetClusterLayout', 'UpdateClusterLayout', 'PreviewClusterLayoutChanges', 'ApplyClusterLayout'];

// leaving holds the ids of the machines whose removal this tab has started, also after a reload. The tab
// completes a removal when the data has moved. Other tabs show it from the layout, and offer the last step.
const leavingKey = 'hangar-leaving';
const leaving = new Set(sessionStorage.getItem(leavingKey)?.split(' ').filter(Boolean));
function setLeaving(id, started) {
  if (started) leaving.add(id);
  else leaving.delete(id);
  sessionStorage.setItem(leavingKey, [...leaving].join(' '));
}

const isNodeOf = (m) => (r) => m.nodes.some((id) => r.id.startsWith(id) || id.startsWith(r.id));

// hasRole reports whether the newest layout, or a staged change, gives a machine data to store.
const hasRole = (m, layout) => [...layout.roles, ...layout.stagedRoleChanges].some((r) => r.capacity && isNodeOf(m)(r));

// label tells apart machines with the same host name.
const label = (m) => m.zone && m.zone !== m.name ? `${m.name} (${m.zone})` : m.name;

// tolerance says which machines may fail now. Only joined servers have an overview.
function tolerance(overview, machines) {
  if (overview) {
    const tone = !overview.serves ? 'bad' : overview.mayFail ? 'good' : 'warn';
    const more = [overview.pending, ...overview.advice].filter(Boolean);
    return el('div', { class: 'banner ' + tone }, icon(tone), el('div', {}, el('p', {}, el('strong', {}, overview.summary)), more.length > 0 && el('ul', {}, more.map((t) => el('li', {}, t)))));
  }
  if (machines.length === 1 && machines[0].here) {
    return el('div', { class: 'banner warn' }, icon('warn'), el('div', {}, el('p', {}, el('strong', {}, 'No machine may fail: this is the only one.')), el('p', { class: 'small' }, 'Any one machine may fail once three of them hold a replica.')));
  }
  return !machines.some((m) => m.here) && el('p', { class: 'card' }, 'This cluster runs as separate services, whose nodes and health are on the ', el('a', { href: link('overview') }, 'Overview'), '. This page lists the machines that joined it with an invitation.');
}

function duties(m) {
  const data = m.onlyCopies > 0 ? `${m.up ? 'The only online copy' : 'No online machine has a copy'} of ${m.onlyCopies} of its ${plural(m.partitions, 'partition')}`
    : m.witness ? 'Witness: metadata, and content that another machine still lacks'
      : m.partitions > 0 ? 'Data that other online machines also have'
        : m.needed ? 'Data that is being moved' : 'No objects';
  return [el('li', { class: m.onlyCopies > 0 && 'warn' }, data), m.control && el('li', {}, 'Buckets, keys and layout'), m.relay && el('li', { class: 'warn' }, m.relay + '.')];
}

function card(m, layout) {
  const roleless = layout && !m.joining && !m.starting && !hasRole(m, layout);
  const [tone, state] = m.joining ? ['warn', 'joining'] : !m.up ? ['bad', 'offline'] : m.starting ? ['warn', 'starting'] : ['good', 'up'];
  return el('section', { class: 'card', 'aria-label': 'Machine ' + label(m) },
    el('div', { class: 'row' }, el('h2', { class: 'wrap' }, m.name), el('span', { class: 'end tag ' + tone }, state)),
    el('p', { class: 'dim small wrap' }, [m.zone && 'Zone ' + m.zone, 'id ' + m.id.slice(0, 8), m.here && 'serves this console'].filter(Boolean).join(' · ')),
    el('ul', { class: 'small' }, duties(m)),
    roleless && !m.needed && el('p', { class: 'small' }, 'It has no role in the layout. Remove it, or give it one on the Layout page.'),
    roleless && m.needed ? el('p', { class: 'warn small' }, 'Leaving: keep it running while its data moves. ', el('a', { href: link('layout') }, 'Show progress'))
      : !m.here && removalNeeds.every(may) && el('button', { class: 'danger', 'aria-label': 'Remove ' + label(m), onclick: () => askRemoval(m).then(refresh) }, 'Remove'));
}

async function invite() {
  const made = await form('Invite a machine', [['address', 'Address of this machine (optional)', { placeholder: 'home.example.org:3901', spellcheck: 'false', autocapitalize: 'off' },
    'The host and port at which the new machine reaches this one. Needed behind NAT, in containers and with Docker Compose.']], 'Create invitation',
  (v) => post('InviteMachine', { addresses: [v.address.trim()].filter(Boolean) }));
  if (!made) return;
  const command = 'hangar join ' + made.line;
  await dialog('Run this on the new machine', (close) => [el('pre', {}, command),
    el('p', {}, 'It works once, within an hour, and gives that machine all data and keys. Do not share it.'),
    el('p', { class: 'dim small' }, 'The machine stores nothing until you apply its role on the Layout page.'),
    el('div', { class: 'row' }, copy(command), el('button', { onclick: () => close() }, 'Close'))]);
}

const askRemoval = (m) => form('Remove ' + label(m), [['lost', 'The machine is dead or was stolen', { type: 'checkbox' }, 'It is locked out at once, and its data is then copied from the other replicas.']], 'Next',
  async ({ lost }) => {
    await restartAction();
    const [now] = (await get('ListMachines', { machine: m.id })).machines;
    if (now.relay) throw new Error(now.relay + '.');
    return lost ? lockOut(now) : decommission(now);
  }, el('p', {}, 'Its data is moved to the other machines first, while the store keeps serving.'));

// stageRemoval stages the removal of a machine's nodes. It returns the layout from before, whether
// the machine had a role, and a function that restores what was staged for its nodes.
async function stageRemoval(m) {
  const layout = await get('GetClusterLayout');
  const own = isNodeOf(m);
  const roles = layout.roles.filter((r) => own(r) && r.capacity);
  const before = [...roles.map((r) => ({ ...r, witness: Boolean(r.witness) })), ...layout.stagedRoleChanges.filter(own)];
  const back = [...new Map(before.map(({ id, remove, service, zone, capacity, tags, witness }) => [id, remove ? { id, remove } : { id, service, zone, capacity, tags: tags || [], witness }])).values()];
  if (m.nodes.length > 0) await post('UpdateClusterLayout', { roles: m.nodes.map((id) => ({ id, remove: true })) });
  // The undo must also follow somebody else's staged change, or the removal would be applied with that.
  const undo = () => back.length > 0 && restartAction().then(() => post('UpdateClusterLayout', { roles: back }));
  return { layout, stores: roles.length > 0, others: layout.stagedRoleChanges.some((c) => !own(c)) || Boolean(layout.stagedParameters), undo };
}

// applyStaged shows what the staged changes do and applies them. It returns false if the operator declines.
async function applyStaged(staged, title, action) {
  const preview = await query('PreviewClusterLayoutChanges', {});
  if (preview.error) throw new Error(`${preview.error}. If too few machines would be left, invite another one first, or lower the replication factor under Layout, Options.`);
  if (!await confirm(title, [...effects(preview), staged.others && 'The other changes that are staged on the Layout page are applied too.'], action, true)) return false;
  await post('ApplyClusterLayout', { version: preview.newLayout.version });
  return true;
}

// decommission moves a machine's data away. Unless that starts, the staged layout is left as it was.
async function decommission(m) {
  if ((await get('GetClusterLayout')).change) throw new Error('A layout change is in progress. Try again when the Layout page shows that it has ended.');
  const title = `Permanently remove ${label(m)}?`;
  const staged = await stageRemoval(m);
  let agreed = false;
  try {
    agreed = await (staged.stores ? applyStaged(staged, title, 'Remove machine') : confirm(title, ['It stores no objects.', 'It cannot rejoin without a new invitation.'], 'Remove machine', true));
  } finally {
    if (!agreed) await staged.undo();
  }
  if (agreed) setLeaving(m.id, true);
  return Boolean(agreed);
}

function reportRemoval(m, { unheard }, text) {
  note(`${label(m)} ${text}`);
  if (unheard.length > 0) note(`Unreachable: ${unheard.join(', ')}. They lock it out when they reconnect.`, true);
}

// lockOut revokes a lost machine, then offers to restore the replication factor. Giving up the only
// copy of some data is left to the command line.
async function lockOut(m) {
  if (m.onlyCopies > 0) throw new Error(`${m.onlyCopies} of its ${plural(m.partitions, 'partition')} are on no other online machine. Bring it or the others back. If they are gone permanently, see docs/reference/recovery.md.`);
  if (!await confirm(`Permanently lock out ${label(m)}?`, [m.partitions > 0 && 'All its data is also on other machines, with one replica less until it is copied again.',
    ['Its disk holds the secrets of all access keys. If somebody else has it, rotate them on the ', named('Keys'), ' page.']], 'Lock out', true)) return false;
  const order = { machine: m.id, lost: true };
  reportRemoval(m, await post('RemoveMachine', order), 'is locked out.');
  try {
    const staged = await stageRemoval(m);
    // The second call lets the layout change proceed without the lost nodes.
    if (staged.stores && await applyStaged(staged, 'Copy its data to the remaining machines?', 'Copy data')) await post('RemoveMachine', order);
  } catch (e) {
    await dialog(`${label(m)} is locked out, but not replaced`, (close) => [el('p', {}, e.message),
      el('p', {}, 'Its data has one replica less. To finish later, run:'), el('pre', {}, `hangar machine remove ${m.id.slice(0, 16)} --lost`), el('div', { class: 'row' }, el('button', { onclick: () => close() }, 'Close'))]);
  }
  return true;
}

// finishRemovals locks out the leaving machines that no longer store anything.
async function finishRemovals(machines, layout) {
  const ended = machines.filter((m) => leaving.has(m.id) && (!m.needed || hasRole(m, layout)));
  for (const m of ended) setLeaving(m.id, false);
  const done = ended.filter((m) => !hasRole(m, layout)); // the others were aborted
  for (const m of done) await attempt(async () => reportRemoval(m, await post('RemoveMachine', { machine: m.id }), 'was removed. It may be switched off and erased.'));
}

async function load() {
  const started = leaving.size; // a removal that starts during this load is not in its answers
  const { overview } = may('GetClusterStatus') ? await get('GetClusterStatus') : {};
  const { machines } = overview || await get('ListMachines'); // from one answer, so that cards and summary agree
  const layout = may('GetClusterLayout') && await get('GetClusterLayout');
  if (layout && started === leaving.size) finishRemovals(machines, layout);
  return { overview, machines, layout };
}

export default async function machinesPage(place) {
  await view(place, load, ({ overview, machines, layout }) => [
    el('div', { class: 'head' }, el('h1', {}, 'Machines'), may('InviteMachine') && el('button', { class: 'first end', onclick: invite }, 'Invite a machine')),
    tolerance(overview, machines), el('div', { class: 'zones' }, machines.map((m) => card(m, layout)))]);
}
