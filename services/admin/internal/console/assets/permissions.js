// @ts-check
// The file actions that the signed-in user may attempt in a bucket. Gateways decide each request.
import { own } from './lib.js';

/**
 * permissionsOf returns the bucket's id, its versioning status, and tests for S3 actions.
 * @param {string} bucket
 */
export async function permissionsOf(bucket) {
  const { id, versioning, writesSomewhere, prefixes = [] } = await own('permissions?' + new URLSearchParams({ bucket }));
  const allows = (entry, action) => Boolean(entry?.actions.includes('s3:' + action));
  const on = (action, key) => allows(prefixes.filter((p) => key.startsWith(p.prefix)).at(-1), action);
  const inside = (action, folder) => prefixes.filter((p) => p.prefix.startsWith(folder) && allows(p, action));

  return {
    id,
    versioning,
    writesSomewhere,
    // on tests one file.
    on,
    // in tests whether the action is possible for some file directly in a folder.
    in: (action, folder) => on(action, folder) || inside(action, folder).some((p) => !p.prefix.includes('/', folder.length)),
    // below also considers subfolders.
    below: (action, folder) => on(action, folder) || inside(action, folder).length > 0,
  };
}
