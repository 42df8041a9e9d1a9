// What the copies of a layout protect from, and the next step that would protect from more.
import { el, bytes, plural, table } from './lib.js';
import { bar, full } from './chart.js';
import { link } from './route.js';
import { may } from './user.js';

const command = (text) => el('code', {}, text);

// words are the headline and the advice for a layout; none where a zone may be away already.
function words({ roles, safety }) {
  const keepers = roles.filter((r) => r.service === 'blocks' && r.capacity > 0 && !r.witness);
  if (!safety || keepers.length === 0 || keepers.some((r) => r.disk)) return null;
  if (keepers.length === 1) {
    return ['One copy on one machine: a dead disk loses data.', 'A second machine would keep a second copy, and with a third, any one machine could be offline. ', may('InviteMachine') ? [el('a', { href: link('machines') }, 'Invite a machine'), '.'] : [command('hangar invite'), ' prints the command to run there.']];
  }
  if (safety.mayBeLost.nodes === 0) {
    return ['One copy of everything: a dead disk loses data.', 'More machines make the store larger, not safer. For more copies, choose Options on the Layout page.'];
  }
  if (safety.mayBeAway.nodes === 0) {
    return ['Two copies: a dead disk loses nothing, but requests fail while a machine is offline.', 'A witness, a small third machine with 10 GB, would let any one machine be offline: ', command('hangar join LINE --witness'), '.'];
  }
  return null;
}

// safer is a card that says what would make the store safer, or nothing.
export function safer(layout) {
  const [headline, ...advice] = words(layout) || [];
  return headline && el('section', { class: 'card' }, el('strong', {}, headline), ' ', advice);
}

// sharedCard warns of replicas on one device. With --disks, diskCard does that.
export function sharedCard({ sharedStorage, disks }) {
  if (!sharedStorage || disks) return null;
  return el('section', { class: 'card wrap' }, el('span', { class: 'tag warn' }, 'shared disk'), ' ', el('strong', {}, sharedStorage), ' Give each zone a disk or a machine of its own.');
}

const tones = { ok: 'good', offline: 'bad', unwritable: 'bad' };

// diskCard shows the disks of a server with --disks, and whether one may fail.
export function diskCard({ disks, summary, usableBytes, copies }) {
  const zoned = disks.some((d) => d.zone !== disks[0].zone);
  const space = (d) => d.totalBytes > 0 && [bar(full(d.usedBytes / d.totalBytes), d.usedBytes / d.totalBytes), el('span', { class: 'dim small' }, `${bytes(d.usedBytes)} of ${bytes(d.totalBytes)}`)];
  return el('section', { class: 'card', 'aria-label': 'Disks' },
    el('p', { class: 'wrap' }, el('strong', {}, summary), el('br', {}), el('span', { class: 'dim' }, `Usable space: ${bytes(usableBytes)}, with each object on ${plural(copies, 'disk')}.`)),
    table([['Disk'], ['State'], ['Used']], disks.map((d) => [
      zoned ? `${d.zone}: ${d.path}` : d.path, [el('span', { class: 'tag ' + (tones[d.state] || 'warn') }, d.state), ' ', el('span', { class: 'dim small' }, d.detail)], space(d)])));
}

export const witnessDuty = 'Witness: stores files only while another node lacks them. With a full disk, it refuses them.';
