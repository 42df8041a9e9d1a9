// @ts-check
// Deleting files and folders. Only the files that the question has counted are deleted, and only if
// they have not changed since.
import { bytes, plural, confirm, named, note } from "./lib.js";
import { consequenceOf } from "./overwrite.js";
import { permissionsOf } from "./permissions.js";
import { allFiles, describe, firstNames, leftBehind, nameOf } from "./selection.js";
import { startTransfer } from "./transferlist.js";
import { remove } from "./write.js";

/** @import { Entry } from "./listing.js" */
/** @import { Folder } from "./selection.js" */

const maxFiles = 20000;

/**
 * deleteFile reports whether the user has agreed.
 * @param {Folder} folder
 * @param {Entry} file
 */
export async function deleteFile({ bucket, reload }, file) {
  const { versioning } = await permissionsOf(bucket);
  if (!(await confirm("Delete the file?", [named(file.key), consequenceOf(versioning)], "Delete", true))) return false;
  await remove({ bucket, key: file.key }, file).finally(reload);
  note([named(nameOf(file.key)), " deleted."]);
  return true;
}

/**
 * @param {Folder} folder
 * @param {Entry[]} selection
 */
export async function deleteFiles({ bucket, reload }, selection) {
  const files = await allFiles(bucket, selection, { limit: maxFiles });
  const size = files.reduce((sum, file) => sum + file.size, 0);
  const { versioning } = await permissionsOf(bucket);
  const lines = [...firstNames(files), `${bytes(size)} in all. ${consequenceOf(versioning)}`];
  if (!(await confirm(`Delete ${plural(files.length, "file")}?`, lines, "Delete", true))) return;

  await startTransfer({
    title: `Delete ${describe(selection)}`,
    verb: "deleted",
    refresh: reload,
    list: async () => files.map((file) => ({ key: file.key, size: 0, file })),
    async process({ key, file }, signal) {
      await remove({ bucket, key }, file, signal);
      return true;
    },
    complete: () => leftBehind(bucket, selection),
  });
}
