// @ts-check
// Downloads several files as one ZIP archive, which the browser puts together.
import { el, s3, bytes, plural } from "./lib.js";
import { crc32 } from "./crc.js";
import { stateIn } from "./filestate.js";
import { allFiles, describe } from "./selection.js";
import { archiveNames } from "./text.js";
import { startTransfer } from "./transferlist.js";
import { archiveOf } from "./zipformat.js";

const maxBytes = 2 * 1024 ** 3; // the browser holds the whole archive
const maxFiles = 20000;
const downloadStartTime = 60000; // milliseconds

/**
 * @param {Blob} archive
 * @param {string} name
 */
function save(archive, name) {
  const url = URL.createObjectURL(archive);
  el("a", { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), downloadStartTime);
}

/**
 * downloadZip saves the archive only when it has every file.
 * @param {import("./selection.js").Folder} folder
 * @param {import("./listing.js").Entry[]} selection
 */
export function downloadZip({ bucket, prefix }, selection) {
  /** @type {import("./zipformat.js").Member[]} */
  const members = [];
  let renamed = 0;

  /** @type {import("./transfer.js").Job<import("./listing.js").Entry & { index: number, name: string }>} */
  const job = {
    title: `Download ${describe(selection)} as ZIP`,
    verb: "packed",
    async list(signal, show) {
      const listed = await allFiles(bucket, selection, { signal, show, limit: maxFiles });
      const files = listed.filter((file) => file.key !== prefix || file.size > 0); // without the folder's own marker
      const size = files.reduce((sum, file) => sum + file.size, 0);
      if (size > maxBytes) {
        throw new Error(
          `The files have ${bytes(size)}, and the limit is ${bytes(maxBytes)}. Use aws s3 cp --recursive.`,
        );
      }

      const names = archiveNames(files.map((file) => file.key.slice(prefix.length)));
      renamed = files.filter((file, i) => file.key !== prefix + names[i]).length;
      return files.map((file, index) => ({ ...file, index, name: names[index] }));
    },
    async process({ key, index, name }, signal) {
      const response = await s3({ method: "GET", bucket, key }, { signal });
      const content = new Uint8Array(await response.arrayBuffer());
      const modified = new Date(stateIn(response.headers).modified);
      members[index] = { name, modified, content: new Blob([content]), crc: crc32(content) };
      return true;
    },
    async complete() {
      save(archiveOf(members), bucket + ".zip");
      return renamed > 0 ? `${plural(renamed, "file")} with an unsafe path got another name in the archive.` : "";
    },
  };
  return startTransfer(job);
}
