// @ts-check
// Reads the state of one file, on which a write can be made conditional.
import { Failure, s3 } from "./lib.js";
import { listPage } from "./listing.js";

/** @typedef {{ bucket: string, key: string }} Target */

/**
 * A State identifies the content of a file. Its fields are empty if the user may not read the file.
 * @typedef {{ etag: string, modified: string }} State
 */

/**
 * An Attribute is the XML of a file's tags, retention or legal hold. Its text is empty if nothing is
 * set, and null if the user may not read it.
 * @typedef {{ name: string, text: string | null }} Attribute
 */

const unreadable = { etag: "", modified: "" };

/** @param {unknown} error */
const statusOf = (error) => (error instanceof Failure ? error.status : 0);

/**
 * stateIn returns the state in a response to GetObject or HeadObject.
 * @param {Headers} headers
 * @returns {State}
 */
export const stateIn = (headers) => ({
  etag: headers.get("etag")?.replace(/^W\//, "") ?? "", // a proxy that compresses marks it as weak
  modified: new Date(headers.get("last-modified") ?? 0).toISOString(),
});

/**
 * listedState is stateOf for a user who may list a file, but not read it.
 * @param {Target} target
 * @returns {Promise<State | null>}
 */
export async function listedState({ bucket, key }) {
  const [first] = (await listPage(bucket, key, { limit: 1 })).entries;
  return first?.key === key ? first : null;
}

/**
 * stateOf returns null if there is no such file.
 * @param {Target} target
 * @returns {Promise<State | null>}
 */
export async function stateOf({ bucket, key }) {
  try {
    return stateIn((await s3({ method: "HEAD", bucket, key })).headers);
  } catch (error) {
    if (statusOf(error) === 400) return listedState({ bucket, key }); // encrypted with SSE-C
    if (statusOf(error) === 403) return unreadable;
    if (statusOf(error) === 404) return null;
    throw error;
  }
}

/**
 * nullVersionOf returns the version that was written while versioning was off or suspended, or null.
 * While versioning is suspended, any write or deletion erases that version, even if it is an old one.
 * @param {Target} target
 * @returns {Promise<State | null>}
 */
export async function nullVersionOf({ bucket, key }) {
  try {
    return stateIn((await s3({ method: "HEAD", bucket, key, query: { versionId: "null" } })).headers);
  } catch (error) {
    if ([400, 403].includes(statusOf(error))) return unreadable;
    if ([404, 405].includes(statusOf(error))) return null; // 405 is for a delete marker
    throw error;
  }
}

/**
 * @param {Target} target
 * @param {string} name the subresource, such as "tagging"
 * @returns {Promise<Attribute>}
 */
export async function readAttribute({ bucket, key }, name) {
  try {
    return { name, text: await (await s3({ method: "GET", bucket, key, query: { [name]: "" } })).text() };
  } catch (error) {
    if (statusOf(error) === 403) return { name, text: null };
    if (statusOf(error) === 404) return { name, text: "" };
    throw error;
  }
}
