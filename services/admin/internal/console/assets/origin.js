// @ts-check
// A proxy can serve the console and S3 on one origin, where an uploaded page could use the session.
// Only the browser can see that, so this page checks it, and has the gateways sandbox their responses.
import { post } from "./lib.js";
import { may, me } from "./user.js";

/** A gateway that hangs must not keep operators out of the console. */
const probeTimeoutMs = 5000;

/**
 * probeOrigin finds out whether a gateway serves uploaded pages on this origin without a sandbox.
 * The result is "unknown" if a proxy gets no answer, because a gateway may return during the session.
 * @returns {Promise<"safe" | "unsafe" | "unknown">}
 */
async function probeOrigin() {
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), probeTimeoutMs);
  try {
    /** @type {RequestInit} */
    const request = { method: "HEAD", cache: "no-store", redirect: "manual", signal: timeout.signal };
    const { headers, status } = await fetch("/_hangar-console", request);
    if (!headers.has("x-amz-request-id")) return status >= 500 ? "unknown" : "safe";
    return /\bsandbox\b/.test(headers.get("Content-Security-Policy") ?? "") ? "safe" : "unsafe";
  } catch {
    return "unknown";
  } finally {
    clearTimeout(timer);
  }
}

/** isolateUploads returns why the session is unsafe on this origin, or "" if it is safe. */
export async function isolateUploads() {
  const found = await probeOrigin();
  const recorded = me.sandboxedHosts?.includes(location.hostname.replace(/^\[|\]$/g, ""));
  if (found === "safe" || (found === "unknown" && recorded)) return "";

  const danger =
    found === "unsafe"
      ? "This host also serves uploaded pages, which could use your session. "
      : "Another service on this host does not answer. If it is S3, uploaded pages could use your session. ";
  if (!may("SetConsoleHost")) {
    return danger + "To sandbox them, an administrator must sign in here once with the admin token.";
  }
  try {
    await post("SetConsoleHost", { host: location.hostname });
  } catch (failure) {
    return danger + "They could not be sandboxed: " + /** @type {Error} */ (failure).message;
  }
  if (found === "unknown" || (await probeOrigin()) !== "unsafe") return "";
  return (
    danger +
    "They are still not sandboxed. Upgrade all gateways, make the proxy preserve the Host header, " +
    "and move websites to another host."
  );
}
