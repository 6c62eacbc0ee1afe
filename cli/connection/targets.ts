/** Classifies the values of --gateway, --federation and --node as addresses, folders or node names. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { hasIdentity } from '../../live/base/identity.ts';
import { ADMIN_SOCKET } from '../../live/folder/admin-socket.ts';
import { matchesId } from '../../live/base/node-names.ts';

/** Matches a URL or `host:port`, or a comma-separated list of them. */
export const ADDRESS_PATTERN = /^(https?:|[\w.-]+:\d+(,|$))/;

/** Returns the gateways' addresses, or null if the place is a folder. */
export function gatewaysIn(place: string | undefined): string[] | null {
  return place !== undefined && ADDRESS_PATTERN.test(place) ? place.split(',') : null;
}

/** Returns true if the word is the folder of a node on this machine, whether or not the node is running. */
export function isNodeFolder(word: string): boolean {
  return hasIdentity(word) && [ADMIN_SOCKET, 'node.yaml'].some((file) => existsSync(join(word, file)));
}

/** Returns true if `word` is the node's name, with or without the `cluster/` prefix. */
export function matchesNodeName(
  { name, id = '' }: { readonly name: string; readonly id?: string },
  word: string,
): boolean {
  if (matchesId(id, word)) return true;
  return [name, name.slice(name.indexOf('/') + 1)].some((one) => one.normalize() === word.normalize());
}
