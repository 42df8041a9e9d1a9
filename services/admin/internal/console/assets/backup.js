// The time and result of the last backup, as hangar backup has reported them.
import { el, get, bytes, plural, ago } from './lib.js';
import { icon } from './chart.js';

const staleAfter = 8 * 24 * 3600 * 1000; // as for the problem backup-overdue

const when = (run) => el('time', { datetime: run.ended, title: new Date(run.ended).toLocaleString() }, ago(run.ended));
const contents = (run) => [`${plural(run.objects || 0, 'object')}, ${bytes(run.bytes || 0)}, in `, el('code', {}, run.destination), '.'];

// describe returns the tone, the headline and the details for the answer of GetBackupStatus.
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

// lastBackup is a banner for the overview. An unreadable status is shown as unknown, never as good.
export async function lastBackup() {
  const [tone, headline, details] = await get('GetBackupStatus').then(describe, (e) => ['warn', 'The state of backups is unknown.', e.message]);
  return el('section', { class: 'banner ' + tone, 'aria-label': 'Last backup' }, icon(tone),
    el('div', {}, el('p', {}, el('strong', {}, headline)), el('p', { class: 'small wrap' }, details)));
}
