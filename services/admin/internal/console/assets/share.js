// Sharing a file by a presigned URL.
import { el, fill, own, ago, dialog, copy, named } from './lib.js';
import { me } from './user.js';

const lifetimes = [['3600', 'an hour'], ['86400', 'a day'], ['604800', 'a week']];

// dependence says which credential signs the link, and how to revoke the link.
function dependence() {
  const single = 'To revoke the link, delete the file';
  if (me.person) return [['you lose access. It lasts at most 12 hours from your sign-in.'], `${single}. Signing out does not revoke it.`];
  if (me.kind === 'key') return [['the signing key, ', named(me.name), ', is deleted or loses access.'], `${single}, or have the operator delete the key. That ends all links of the key.`];
  if (me.kind === 'token') return [['your admin token, ', named(me.name), ', is revoked or loses access.'], `${single}, or revoke the token on the Admin tokens page. That ends all links of the token, and your session.`];
  return [['the token ', named('file access of HANGAR_ADMIN_TOKEN'), ' is revoked.'], `${single}, or revoke that token on the Admin tokens page. That ends all links shared with the configured admin token; you stay signed in.`];
}

// share shows a link by which anyone can download a file, at the public address of S3.
export async function share(bucket, key) {
  const lasts = el('select', {}, lifetimes.map(([v, t]) => el('option', { value: v, selected: v === '86400' }, t)));
  const endpoint = el('input', { value: me.sharedS3 || me.s3, spellcheck: 'false', autocapitalize: 'off', inputmode: 'url' });
  const shown = el('pre', { tabindex: 0 });
  const says = el('div', { class: 'dim', 'aria-live': 'polite' });
  let made = '';
  const draw = async () => {
    try {
      [made] = await own('sign', [{ method: 'GET', bucket, key, seconds: Number(lasts.value), endpoint: endpoint.value.trim() }]);
      const expires = Math.min(Date.now() + 1000 * lasts.value, me.expiration ? Date.parse(me.expiration) : Infinity);
      const [earlier, revoke] = dependence();
      fill(shown, made);
      fill(says, el('p', {}, 'Anyone with this link can download the file. The link expires ', ago(expires), ', or earlier if ', earlier), el('p', {}, revoke));
    } catch (e) {
      made = '';
      fill(shown);
      fill(says, el('p', { class: 'bad' }, e.message));
    }
  };
  for (const i of [lasts, endpoint]) i.addEventListener('change', draw);
  await draw();
  await dialog('Share a link', (close) => [shown, says, el('label', {}, 'Valid for', lasts),
    el('label', {}, 'S3 endpoint', endpoint, el('span', { class: 'hint' }, me.sharedS3 ? 'The address at which the recipient reaches S3.' : 'This is a loopback address, which only works on the server itself. For other machines, serve S3 on a public address and enter it here.')),
    el('div', { class: 'row' }, copy(() => made, 'Copy the link'), el('button', { class: 'first', onclick: () => close() }, 'Done'))]);
}
