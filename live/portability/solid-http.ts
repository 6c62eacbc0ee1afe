/** How a Solid server is asked (https://solidproject.org/TR/protocol). */
import { exchange, ExchangeFault, type Answer } from '../base/exchange.ts';
import { MAX_RESOURCE_BYTES } from './limits.ts';

/** A place on a Solid server where a pod is to lie, or lies. */
export interface SolidPlace {
  /** Ends with `/`. */
  readonly url: string;
  /** Says who asks: what a server wants for that is between it and the owner. */
  readonly headers: Readonly<Record<string, string>>;
}

/** A Solid server answers otherwise than it should. */
export class SolidFault extends Error {
  override readonly name = 'SolidFault';
}

/** A server from which nothing has come for so long is given up. */
const SILENT_MS = 30_000;
const THERE = 'something lies there already, and is not replaced';

/**
 * Throws SolidFault if no answer comes.
 * @param path below the place, or the URL of what the server keeps beside it
 */
export async function ask(
  { url, headers }: SolidPlace,
  method: string,
  path: string,
  {
    maxBytes = MAX_RESOURCE_BYTES,
    ...more
  }: { headers?: Record<string, string>; body?: string | Uint8Array; maxBytes?: number } = {},
): Promise<Answer> {
  const at = path.includes('://') ? path : url + path;
  if (new URL(at).origin !== new URL(url).origin)
    throw new SolidFault(`${at}: is not on the server of ${url}, and is not told who asks`);
  try {
    // A redirection would take the owner's headers along.
    const request = {
      ...more,
      method,
      headers: { ...headers, ...more.headers },
      redirect: 'manual',
    } as const;
    return await exchange(at, request, { silentMs: SILENT_MS, maxBytes });
  } catch (error) {
    if (!(error instanceof ExchangeFault)) throw error;
    throw new SolidFault(`${at}: ${error.message}`);
  }
}

/** The same, where any answer but a good one is a SolidFault. */
export async function askFor(...[place, method, path, more]: Parameters<typeof ask>): Promise<Answer> {
  const answer = await ask(place, method, path, more);
  if (!answer.ok) throw refused(answer, path.includes('://') ? path : place.url + path);
  return answer;
}

/** Why a server does not do what is asked, or, where nothing was to be found, that something was. */
export function refused({ ok, status, statusText }: Answer, at: string): SolidFault {
  const reasons: Record<number, string> = {
    401: 'who asks is not known there',
    403: 'whoever asks may not do that there',
    409: THERE,
    412: THERE,
  };
  return new SolidFault(`${at}: ${ok ? THERE : (reasons[status] ?? `${status} ${statusText}`.trimEnd())}`);
}

/** For comparing addresses: servers differ in which characters they percent-encode, and some drop a doubled slash. Throws SolidFault. */
export function respell(iri: string): string {
  try {
    return iri
      .split(/\/+/)
      .map((segment) => encodeURIComponent(decodeURIComponent(segment)))
      .join('/');
  } catch {
    throw new SolidFault(`${iri}: what is percent-encoded is not UTF-8`);
  }
}

const PARAMETER = /\s*;\s*([^\s=;,]+)(?:\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s",;]*)))?/g;
const LINK = new RegExp(`<([^>]*)>((?:${PARAMETER.source})*)`, 'g');

/** Where a link of an answer leads that has a relation, as RFC 8288 has it written: parameters in any order and case, several relations in one. */
export function linkTo({ headers }: Pick<Answer, 'headers'>, relation: string): string | null {
  for (const [, target, parameters] of (headers.get('link') ?? '').matchAll(LINK)) {
    // Only the first `rel` counts (3.3).
    const rel = [...parameters!.matchAll(PARAMETER)].find(([, name]) => name!.toLowerCase() === 'rel');
    const relations = (rel?.[2] ?? rel?.[3] ?? '').toLowerCase().split(/\s+/);
    if (relations.includes(relation)) return target!;
  }
  return null;
}
