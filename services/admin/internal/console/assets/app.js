// The frame around the pages: who is signed in, where to go, and what is shown.
import { Failure, el, fill, own, note } from './lib.js';
import { transferList } from './transferlist.js';
import { link } from './route.js';
import { may, me, setUser } from './user.js';
import { isolateUploads } from './origin.js';
import { icon } from './chart.js';
import { ageNotice } from './view.js';
import './precondition.js';
import { providerCard, personMenu, restorePage, nameConflict } from './sso.js';

const pages = [
  ['overview', 'Overview', 'GetClusterHealth'], ['buckets', 'Buckets', 'ListBuckets'], ['keys', 'Keys', 'ListKeys'], ['people', 'People', 'ListPeople'], ['machines', 'Machines', 'ListMachines'],
  ['layout', 'Layout', 'GetClusterLayout'], ['usage', 'Usage', 'GetUsage'], ['events', 'Events', 'ListEventRoutes'], ['encryption', 'Encryption', 'GetSealStatus'],
  ['requests', 'Requests', 'ListRequests'], ['audit', 'Audit log', 'ListAuditEntries'],
  ['work', 'Background work', 'ListWorkers'], ['tokens', 'Admin tokens', 'ListAdminTokens'], ['plan', 'Planner', 'PlanCluster'],
];

let leave; // what the page wants done when another one comes
let turn = 0; // counts pages, so that a slow one does not replace its successor

const allowed = () => pages.filter(([p, , operation]) => me.kind === 'key' ? p === 'buckets' : may(operation)).concat(me.person ? [['credentials', 'My keys and links']] : []);

// address is the page that was asked for, in parts.
function address() {
  try {
    return location.hash.replace(/^#\/?/, '').split('/').map(decodeURIComponent);
  } catch { // not one of ours
    return [''];
  }
}

async function show() {
  const parts = address();
  const name = allowed().some(([p]) => p === parts[0]) ? parts[0] : allowed()[0]?.[0];
  const main = document.querySelector('main');
  const mine = ++turn;
  leave?.();
  for (const d of document.querySelectorAll('dialog')) d.dispatchEvent(new Event('cancel')); // of the page before
  leave = undefined;
  document.querySelector('nav').classList.remove('open');
  for (const a of document.querySelectorAll('nav a')) {
    if (a.dataset.page === name) a.setAttribute('aria-current', 'page');
    else a.removeAttribute('aria-current');
  }
  const place = el('div', {}, el('p', { class: 'dim' }, 'Loading…'));
  fill(main, fill(ageNotice), name === 'buckets' && !parts[1] && nameConflict(me), place);
  if (!name) {
    fill(place, el('h1', {}, 'No accessible pages'), el('p', {}, 'The scope of this admin token has none of the operations that the pages need, such as GetClusterHealth or ListBuckets.'));
    return;
  }
  try {
    const page = await import('./' + name + '.js');
    const done = await page.default(place, parts.slice(1), me);
    if (mine !== turn) { done?.(); return; }
    leave = done;
  } catch (e) {
    if (mine !== turn) return;
    if (e.status === 403 && !(await own('me').catch(() => null))) { signIn(); return; }
    // The browser fetches a module that has failed, or that an upgrade has replaced, only after a reload.
    const retry = e instanceof Failure ? show : () => location.reload();
    fill(place, el('h1', {}, 'The page could not be loaded'), el('p', { class: 'bad' }, e.message), el('button', { onclick: retry }, 'Try again'));
  }
  const title = main.querySelector('h1');
  if (title) {
    document.title = title.textContent + ' · Hangar';
    title.tabIndex = -1;
    title.focus({ preventScroll: true });
  }
}

function frame() {
  const menu = el('button', { class: 'menu', 'aria-expanded': 'false', onclick: () => menu.setAttribute('aria-expanded', nav.classList.toggle('open')) }, icon('menu'), 'Menu');
  const nav = el('nav', { 'aria-label': 'Pages' }, el('div', { class: 'bar-top' }, el('span', { class: 'brand' }, icon('brand'), 'Hangar'), menu),
    allowed().map(([p, title]) => { const a = el('a', { href: link(p) }, icon(p), title); a.dataset.page = p; return a; }),
    el('div', { class: 'who' }, 'Signed in as ' + (me.person || me.name), me.person && personMenu(me), el('button', { class: 'plain', onclick: signOut }, 'Sign out')));
  fill(document.body,
    el('a', { class: 'skip', href: '#main', onclick: (e) => { e.preventDefault(); document.querySelector('main h1')?.focus(); } }, 'Skip to content'),
    el('div', { class: 'shell' }, nav, el('main', { id: 'main' }), transferList()));
  window.onhashchange = show;
  show();
}

// A sign-out also clears the other tabs, which may show files or a secret key.
const signOuts = new BroadcastChannel('hangar-sign-out ' + location.pathname);
signOuts.onmessage = showSignedOut;

function showSignedOut() {
  history.replaceState(null, '', './');
  return signIn();
}

async function signOut() {
  try {
    await own('logout', {});
  } catch (e) {
    note('Signing out failed. Try again. ' + e.message, true);
    return;
  }
  signOuts.postMessage(null);
  await showSignedOut(); // first, because the Back button restores the page as it was left
  if (me.person) location.assign('./provider-logout');
}

async function signIn() {
  window.onhashchange = null;
  leave?.();
  leave = undefined;
  for (const d of document.querySelectorAll('dialog')) d.dispatchEvent(new Event('cancel')); // a transfer may wait for an answer
  const provider = await providerCard().catch(() => false); // the other ways to sign in must still work
  const token = el('input', { type: 'password', autocomplete: 'current-password', name: 'token', required: true });
  const id = el('input', { autocomplete: 'username', name: 'id', spellcheck: 'false', autocapitalize: 'off', required: true });
  const secret = el('input', { type: 'password', autocomplete: 'current-password', name: 'secret', required: true });
  const enter = (body) => async (e) => {
    e.preventDefault();
    try {
      await own('login', body());
      await begin();
    } catch (wrong) { note(wrong.message, true); }
  };
  fill(document.body, el('main', { class: 'sign-in' }, el('h1', { class: 'brand' }, icon('brand'), 'Hangar'), provider,
    el('form', { class: 'card', onsubmit: enter(() => ({ accessKeyId: id.value.trim(), secretAccessKey: secret.value.trim() })) }, el('h2', {}, 'Your files'),
      el('label', {}, 'Access key', id), el('label', {}, 'Secret key', secret), el('button', { class: !provider && 'first' }, 'Sign in')),
    el('form', { class: 'card', onsubmit: enter(() => ({ token: token.value.trim() })) }, el('h2', {}, 'Cluster administration'),
      el('label', {}, 'Admin token', token, el('span', { class: 'hint' }, 'Or run hangar console on the server to get a sign-in link.')), el('button', {}, 'Sign in'))));
  document.title = 'Sign in · Hangar';
  (provider ? provider.querySelector('button') : id).focus();
}

async function refuseSession(reason) {
  await own('logout', {});
  fill(document.body, el('main', { class: 'sign-in' }, el('h1', {}, 'You have been signed out'), el('p', { class: 'card bad', role: 'alert' }, reason),
    el('button', { onclick: signIn }, 'Sign in again')));
}

async function begin() {
  setUser(await own('me'));
  const unsafe = await isolateUploads();
  if (unsafe) return refuseSession(unsafe);
  if (me.person) restorePage();
  return frame();
}

begin().catch(signIn);
