/** Contents that earlier releases wrote differently. */

/** Release 0.1.0 stored the result of an agent's step as JSON, without a payload header. Returns null for other results. */
export function readJsonResult(bytes: Uint8Array): object | null {
  return bytes[0] === '{'.charCodeAt(0) ? (JSON.parse(new TextDecoder().decode(bytes)) as object) : null;
}

/** The attributes of the entries in a pod's archive before 0.6.0. The signed bytes must be reproduced exactly. */
export const EARLIER_ZIP_ATTRIBUTES = {};
