// The state of each backup destination, as hangar backup has reported it.
import { el, get, bytes, plural, ago } from './lib.js';
import { icon } from './chart.js';

const staleAfter = 8 * 24 * 3600 * 1000; // as for the problem backup-overdue

const when = (run) => el('time', { datetime: run.ended, title: new Date(run.ended).toLocaleString() }, ago(run.ended));
const contents = (run) => [`${plural(run.objects || 0, 'object')}, ${bytes(run.bytes || 0)}, in `, el('code', {}, run.destination), '.'];

// describe returns the tone, the headline and the details for the last runs of a destination.
export function describe({ last, lastComplete }) {
  if (!last) {
    return ['warn', 'No backup has been recorded.', ['Replicas do not protect against deletion or the loss of all machines. Set ', el('code', {}, 'HANGAR_BACKUP_TO'), ' for daily backups, or run ', el('code', {}, 'hangar backup DEST --new'), '.']];
  }
  if (last.result !== 'complete') {
    const failed = last.result === 'failed';
    return [failed ? 'bad' : 'warn', [failed ? 'The last backup failed ' : 'The last backup was incomplete ', when(last), '.'],
      [el('code', {}, last.destination), `: ${last.error || 'no reason was reported'}. `, lastComplete ? ['The last complete backup ended ', when(lastComplete), '.'] : 'No complete backup has been recorded.']];
  }
  if (Date.now() - new Date(last.ended) > staleAfter) {
    return ['warn', ['The last backup is more than a week old: it ended ', when(last), '.'], [contents(last), ' Check the job that runs ', el('code', {}, 'hangar backup'), '.']];
  }
  return ['good', ['The last backup completed ', when(last), '.'], contents(last)];
}

// describeAll returns a description for each destination that has a problem or a recent backup.
function describeAll(status, problems) {
  const all = (status.destinations || []).flatMap((d) => {
    const own = problems.filter((p) => p.subject === d.id);
    const [tone, headline, details] = d.last ? describe(d) : ['warn', 'The first backup has not ended yet.', el('code', {}, d.location)];
    if (!own.length) return Date.now() - Date.parse(d.updated) > staleAfter ? [] : [[tone, headline, details]];
    const others = own.filter((p) => p.name !== 'backup-failed').map((p) => ` Warning: ${p.message}.`);
    return [[tone === 'good' ? 'warn' : tone, headline, [details, others]]];
  });
  return all.length ? all : [describe(status)];
}

// lastBackup returns the banners for the overview. An unreadable status is shown as unknown, never as good.
export async function lastBackup() {
  const all = await Promise.all([get('GetBackupStatus'), get('GetClusterHealth')])
    .then(([status, health]) => describeAll(status, health.problems || []), (e) => [['warn', 'The state of backups is unknown.', e.message]]);
  return el('section', { 'aria-label': 'Last backup' }, all.map(([tone, headline, details]) => el('div', { class: 'banner ' + tone }, icon(tone),
    el('div', {}, el('p', {}, el('strong', {}, headline)), el('p', { class: 'small wrap' }, details)))));
}
