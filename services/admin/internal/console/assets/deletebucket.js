// @ts-check
// Deleting a bucket, together with its files.
import { el, get, post, bytes, count, plural, form, confirm, note, named } from "./lib.js";
import { go } from "./route.js";
import { startTransfer } from "./transferlist.js";
import { may } from "./user.js";

/**
 * @typedef {object} BucketInfo
 * @property {string} id
 * @property {number} objects
 * @property {number} bytes
 * @property {number} noncurrentVersions
 * @property {number} noncurrentBytes
 * @property {{ objectLock?: object, versioning?: string }} settings
 */

const maxNames = 10;

/**
 * empty deletes all versions page by page. It throws at the end if some remain.
 * @param {BucketInfo} bucket
 * @param {AbortSignal} signal
 * @param {import("./transfer.js").Report} report
 */
async function empty(bucket, signal, report) {
  /** @type {{ name: string, detail: string }[]} */
  let examples = [];
  let deleted = 0;
  let kept = 0;
  /** @type {unknown} */
  let after;
  do {
    if (signal.aborted) throw new Error(`Canceled after ${plural(deleted, "version")}. The other files remain.`);
    const page = await post("EmptyBucket", { bucketId: bucket.id, after });
    for (const group of page.outcomes ?? []) {
      if (group.status === "failed") {
        kept += group.count;
        examples = examples.concat(group.items).slice(0, maxNames);
      } else {
        deleted += group.count;
      }
    }
    report(0, `${count(deleted)} of ${plural(bucket.objects + bucket.noncurrentVersions, "version")} deleted`);
    after = page.next;
  } while (after);

  if (kept === 0) return;
  const names = examples.map(({ name, detail }) => `${name} (${detail})`).join(", ");
  throw new Error(`${plural(deleted, "version")} deleted. ${count(kept)} could not be deleted, including ${names}.`);
}

/**
 * @param {BucketInfo} bucket
 * @param {string} name
 */
async function confirmEmptying(bucket, name) {
  /** @param {string} text */
  const reads = (text) => {
    if (text.trim() !== name) throw new Error("This is not the name of the bucket.");
    return text;
  };
  const input = { required: true, autocomplete: "off", autocapitalize: "off", spellcheck: "false", reads };
  const fields = [["name", "Name of the bucket", input, "Type it to confirm."]];
  const content = `${plural(bucket.objects, "file")} and all old versions (${bytes(bucket.bytes + bucket.noncurrentBytes)})`;
  const locks = "Versions under retention or a legal hold are kept, and the bucket then stays. All others are deleted.";
  const effects = el(
    "ul",
    {},
    el("li", {}, named(name), ` is deleted permanently, with its ${content}.`),
    bucket.settings.objectLock && el("li", {}, locks),
  );
  return Boolean(await form("Delete the bucket and all its files?", fields, "Empty and delete", undefined, effects));
}

/**
 * deleteBucket asks once, and then empties and deletes a bucket.
 * @param {string} id
 * @param {string} name
 */
export async function deleteBucket(id, name) {
  const page = location.hash;
  /** @type {BucketInfo} */
  const bucket = await get("GetBucketInfo", { id });
  const remove = async () => {
    await post("DeleteBucket", undefined, { id });
    note(["Bucket ", named(name), " deleted."]);
    if (location.hash === page) go("buckets");
  };

  if (!may("EmptyBucket") || (bucket.objects === 0 && !bucket.settings.versioning)) {
    const lines = [[named(name), " has to be empty."], "Aliases and settings of the bucket are deleted too."];
    if (await confirm("Delete the bucket?", lines, "Delete", true)) await remove();
    return;
  }

  if (!(await confirmEmptying(bucket, name))) return;
  await startTransfer({
    title: `Delete the bucket ${name}`,
    verb: "deleted",
    list: async () => [{ key: name, size: 0 }],
    async process(_, signal, report) {
      await empty(bucket, signal, report);
      await remove();
      return true;
    },
    confirmRetry: async () => confirmEmptying(await get("GetBucketInfo", { id }), name),
  });
}
