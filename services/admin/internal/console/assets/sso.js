// @ts-check
// Single sign-on: the sign-in button, the choice of a role, and temporary credentials.
import { el, fill, own, ago, attempt, snippets } from './lib.js';
import { shell } from './text.js';

// The page to show after the sign-in stays in this tab, so the server takes no return address.
const returnKey = 'hangar-return';

// providerCard returns the card with the sign-in button, or false if there is no provider.
export async function providerCard() {
  const { name } = await own('sso');
  const failure = el('p', { class: 'bad wrap', role: 'alert' });
  const redirectUrl = new URL('../oauth_callback', location.href).href;

  const start = async () => {
    fill(failure);
    try {
      const started = await own('sso', { redirectUrl });
      sessionStorage.setItem(returnKey, location.hash);
      location.assign(started.location);
    } catch (e) {
      fill(failure, e.message);
    }
  };

  return Boolean(name) && el('section', { class: 'card', 'aria-label': 'Single sign-on' }, failure,
    el('button', { class: 'first wrap', onclick: start }, 'Sign in with ', name),
    el('details', { class: 'setup dim small' }, el('summary', {}, 'Does the provider refuse the sign-in?'),
      el('p', { class: 'wrap' }, 'It must have a client with the id in HANGAR_OIDC_CLIENT_ID, and allow the redirect URI ', el('b', {}, redirectUrl))));
}

// restorePage returns to the page from which the sign-in started.
export function restorePage() {
  const hash = sessionStorage.getItem(returnKey);
  sessionStorage.removeItem(returnKey);
  if (hash?.startsWith('#')) history.replaceState(null, '', hash);
}

async function showCredentials(me) {
  const { accessKeyId: id, secretAccessKey: secret, sessionToken: token, expiration } = await own('credentials', {});
  await snippets('Temporary credentials', [
    ['aws command line', shell`export AWS_ENDPOINT_URL=${me.s3} AWS_DEFAULT_REGION=${me.region}\nexport AWS_ACCESS_KEY_ID=${id} AWS_SECRET_ACCESS_KEY=${secret}\nexport AWS_SESSION_TOKEN=${token}`],
    ['rclone', shell`rclone config create hangar s3 provider=Other no_check_bucket=true endpoint=${me.s3} region=${me.region} access_key_id=${id} secret_access_key=${secret} session_token=${token}`],
  ], `They have your permissions and expire ${ago(expiration)}, at ${new Date(expiration).toLocaleString()}. Sign in again to get new ones.`);
}

// nameConflict tells a person why a folder is missing, or returns undefined.
export const nameConflict = (me) => me.contested && el('div', { class: 'banner warn' }, el('div', { class: 'wrap' },
  'Another account signed in as ', el('b', {}, me.contested.join(', ')), ' before you, so you get no folder of that name. The operator can reassign it; then sign in again.'));

function roleTitle(role, me) {
  if (role.kind === 'token') return 'Administrator: ' + role.name;
  return role.name === me.person ? 'My files' : 'Files: ' + role.name;
}

// personMenu returns the controls of a single sign-on session for the navigation bar.
export function personMenu(me) {
  const switchRole = (e) => attempt(async () => {
    await own('role', me.roles[e.target.selectedIndex]);
    location.assign('./');
  });

  return [
    me.roles.length > 1 && el('label', {}, 'Role', el('select', { onchange: switchRole },
      me.roles.map((role) => el('option', { selected: role.id === me.role }, roleTitle(role, me))))),
    me.kind === 'key' && el('button', { class: 'plain', onclick: () => attempt(() => showCredentials(me)) }, 'Temporary credentials')];
}
