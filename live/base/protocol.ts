/** The protocol number in HTTP requests and responses (R5.2-6). Programs that use the documented routes need not send it. */
import { PROTOCOL, VERSION } from '../../core/node/version.ts';

export const PROTOCOL_HEADER = 'watershed-protocol';
export const OWN_PROTOCOL_HEADER = { [PROTOCOL_HEADER]: String(PROTOCOL) };
export const UPGRADE_REQUIRED = 426;

/** A missing number counts as older. */
export function isOlderProtocol(protocol: unknown): boolean {
  return !(Number(protocol) >= PROTOCOL);
}

/** Returns a node's reason for refusing a caller with this protocol number, or null. */
export function findCallerMismatch(protocol: unknown): string | null {
  if (Number(protocol) === PROTOCOL) return null;
  return isOlderProtocol(protocol)
    ? `the node runs Watershed ${VERSION}, which has a newer protocol than your program; upgrade your Watershed, or reload the page`
    : `the node runs Watershed ${VERSION}, which has an older protocol than your program; ask its operator to upgrade it`;
}

/** Returns a caller's reason for refusing a node with this protocol number, or null. */
export function findNodeMismatch(protocol: unknown): string | null {
  if (Number(protocol) === PROTOCOL) return null;
  return isOlderProtocol(protocol)
    ? `the node has an older protocol than this Watershed (${VERSION}); its operator must stop it, and start it on this release`
    : `the node has a newer protocol than this Watershed (${VERSION}); upgrade your Watershed`;
}
