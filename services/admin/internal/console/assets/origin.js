// @ts-check
// A proxy can serve the console and S3 on one origin, where an uploaded page could use the session.
// Only the browser can see that, so this page checks it, and has the gateways sandbox their responses.
import { post } from "./lib.js";
import { may } from "./user.js";

/** A gateway that hangs must not keep operators out of the console. */
const probeTimeoutMs = 5000;

/** servesUploadedPages reports whether a gateway answers on this origin without a sandbox. */
async function servesUploadedPages() {
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), probeTimeoutMs);
  try {
    /** @type {RequestInit} */
    const request = { method: "HEAD", cache: "no-store", redirect: "manual", signal: timeout.signal };
    const { headers } = await fetch("/_hangar-console", request);
    return headers.has("x-amz-request-id") && !/\bsandbox\b/.test(headers.get("Content-Security-Policy") ?? "");
  } catch {
    return false; // no gateway answers there
  } finally {
    clearTimeout(timer);
  }
}

/** isolateUploads returns why the session is unsafe on this origin, or "" if it is safe. */
export async function isolateUploads() {
  if (!(await servesUploadedPages())) return "";

  const danger = "This host also serves uploaded pages, which could use your session. ";
  if (!may("SetConsoleHost")) {
    return (
      danger +
      "To sandbox them, an administrator must sign in here once with the admin token, " +
      "or set HANGAR_S3_CONSOLE_URL."
    );
  }
  try {
    await post("SetConsoleHost", { host: location.hostname });
  } catch (failure) {
    return danger + "They could not be sandboxed: " + /** @type {Error} */ (failure).message;
  }
  if (!(await servesUploadedPages())) return "";
  return (
    danger +
    "They are still not sandboxed. Upgrade all gateways, make the proxy preserve the Host header, " +
    "and move websites to another host."
  );
}
