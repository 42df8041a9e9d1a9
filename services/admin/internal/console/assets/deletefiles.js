// @ts-check
// Deleting the selected files and folders.
import { s3, bytes, count, plural, confirm } from "./lib.js";
import { allFiles, describe } from "./selection.js";
import { startTransfer } from "./transferlist.js";

const maxFiles = 20000;
const maxNames = 10;

/**
 * @param {import("./selection.js").Folder} folder
 * @param {import("./listing.js").Entry[]} selection
 */
export async function deleteFiles({ bucket, reload }, selection) {
  const files = await allFiles(bucket, selection, { limit: maxFiles });
  const size = files.reduce((sum, file) => sum + file.size, 0);
  const lines = files.slice(0, maxNames).map((file) => file.key);
  if (files.length > maxNames) lines.push(`and ${count(files.length - maxNames)} more, ${bytes(size)} in all`);
  if (!(await confirm(`Delete ${plural(files.length, "file")}?`, lines, "Delete", true))) return;

  await startTransfer({
    title: `Delete ${describe(selection)}`,
    verb: "deleted",
    refresh: reload,
    list: async () => files.map(({ key }) => ({ key, size: 0 })),
    async process({ key }) {
      await s3({ method: "DELETE", bucket, key });
      return true;
    },
    confirmRetry: () =>
      confirm("Delete the remaining files?", ["This includes files that were changed meanwhile."], "Delete", true),
  });
}
