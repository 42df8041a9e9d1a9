// Which programs hear of changes, and what waits for them.
import { el, fill, redraw, get, post, count, ago, table, attempt, named } from './lib.js';
import { may } from './app.js';

export default async function events(place) {
  const lists = el('div', {});
  const draw = async () => {
    const { targets, routes } = await get('ListEventRoutes');
    redraw(lists, el('section', { class: 'card' }, el('h2', {}, 'What waits'),
      table([['Bucket or log', 'name'], ['Target', 'name'], ['Waiting', 'number'], ['Since', 'optional'], ['State', 'name']], routes.map((r) => [
        (r.globalAliases[0] || r.name || r.bucketId.slice(0, 16)) + (r.ended ? ' (ended)' : ''), r.target, count(r.waiting), r.oldest ? ago(r.oldest) : '',
        !r.known || r.problem ? el('span', { class: 'bad' }, r.known ? 'takes nothing ' + r.problem : 'no admin process knows the target') : 'takes events']), 'No bucket sends events.')),
    el('section', { class: 'card' }, el('h2', {}, 'Targets'), table([['Target', 'name'], ['']], targets.map((t) => [t,
      may('SendTestEvent') && el('button', { class: 'plain', 'aria-label': 'Send a test event to ' + t, onclick: () => attempt(() => post('SendTestEvent', { target: t }), [named(t), ' has taken a test event.']) }, 'Send a test')]),
    'No targets are known: set HANGAR_EVENT_TARGETS on the server.')));
  };
  fill(place, el('div', { class: 'head' }, el('h1', {}, 'Events')), lists);
  await draw();
  const timer = setInterval(() => { if (!document.hidden) draw().catch(() => null); }, 5000);
  return () => clearInterval(timer);
}
