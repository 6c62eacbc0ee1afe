/** A grant is an operator's signed, expiring permission for one node to read other members' private activity reports. */
import { isOperatorInOffice } from '../../core/trust/authority.ts';
import { idOfPublicKey, signRequest, type Identity } from '../base/identity.ts';
import { MAX_CLOCK_ERROR_MS } from '../base/signed-request.ts';
import type { LiveNode } from '../node/live-node.ts';

export const GRANT_HEADER = 'Watershed-Grant';
export const MAX_GRANT_MS = 8 * 3_600_000;

const FORM = /^([\w-]{43})\.([0-9a-f]{64})\.([1-9]\d{0,14})\.([\w-]{86})$/;

export interface Grant {
  readonly text: string;
  /** The ids of the operator who signed it and of the node that may use it. */
  readonly operator: string;
  readonly holder: string;
  readonly untilMs: number;
}

export function signGrant(operator: Identity, holder: string, untilMs: number): string {
  const signature = signRequest(operator, signedText(holder, untilMs)).toString('base64url');
  return [operator.publicKey, holder, untilMs, signature].join('.');
}

/** Returns null unless the grant is correctly signed and in force. */
export function readGrant(live: LiveNode, text: unknown): Grant | null {
  const [whole, publicKey = '', holder = '', until, signature = ''] =
    FORM.exec(typeof text === 'string' ? text : '') ?? [];
  if (whole === undefined) return null;
  const grant = { text: whole, operator: idOfPublicKey(publicKey), holder, untilMs: Number(until) };
  if (!isInForce(live, grant) || grant.untilMs > Date.now() + MAX_GRANT_MS + MAX_CLOCK_ERROR_MS) return null;
  const bytes = Buffer.from(signature, 'base64url');
  return live.ids.verifyRequest(publicKey, signedText(holder, grant.untilMs), bytes) ? grant : null;
}

/** A grant ends when it expires or when its signer leaves office. */
export function isInForce({ ids, driver }: LiveNode, { operator, untilMs }: Grant): boolean {
  const peer = ids.find(operator);
  return Date.now() < untilMs && peer !== null && isOperatorInOffice(driver.node.config, peer);
}

/** Returns the text to sign. Signed HTTP requests have six lines, so their signatures can never pass as grants. */
function signedText(holder: string, untilMs: number): string {
  return `read reports\n${holder}\n${untilMs}`;
}
