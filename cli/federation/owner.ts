/** Who acts at the terminal, which gateways are asked, and what a pod may be called. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  findRunningFederation,
  readGatewayUrls,
  readNodes,
  type ListedNode,
} from '../../live/pilot/federation-file.ts';
import { hasIdentity, openIdentity, passingIdentity, type Identity } from '../../live/base/identity.ts';
import { RECORDS_FILE, type RecordedPod } from '../../live/client/pod-records.ts';
import { GatewayRefused, PodOwner, type PodPlace } from '../../live/client/pod-owner.ts';
import { complain } from '../terminal/lines.ts';
import { Misused } from '../terminal/usage.ts';

const RUNS = 'runs';
/** As http://10.0.0.1:4000, or without what every such one begins with; or several. */
export const AN_ADDRESS = /^(https?:|[\w.-]+:\d+(,|$))/;
/** Verbs that make a key where there is none; and those that need none. */
const MAKING: readonly string[] = ['key', 'create'];
const KEYLESS: readonly string[] = ['pack', 'show', 'carry', 'fetch'];
/** As a name of a file, too. */
const NAME = /^[\p{L}\p{N}][\p{L}\p{N}._-]{0,63}$/u;

/** A folder that was mistyped is not to become somebody new. */
export function identityFor(verb: string, folder: string): Identity {
  if (hasIdentity(folder)) return openIdentity(folder);
  if (KEYLESS.includes(verb)) return passingIdentity();
  const hint = `${folder}: no key is there`;
  if (existsSync(join(folder, RECORDS_FILE)))
    throw new Misused(`${hint}, only a book of pods: whose they are, only their key can say`);
  if (!MAKING.includes(verb))
    throw new Misused(`${hint}; --owner says where yours is, and pod key or pod create makes one`);
  const made = openIdentity(folder);
  console.error(`Your key was made in ${folder}: whoever has it is you.`);
  return made;
}

export function gatewaysAt(at: string | undefined): string[] {
  if (at !== undefined && AN_ADDRESS.test(at)) {
    const named = at.split(',').map((one) => (/^https?:/.test(one) ? one : `http://${one}`));
    if (named.every((url) => URL.canParse(url))) return named;
    throw new Misused(`--at ${at}: addresses are expected, as http://10.0.0.1:4000`);
  }
  const folder = at ?? findRunningFederation(RUNS);
  const urls = folder === null ? null : readGatewayUrls(folder);
  if (urls !== null && urls.length > 0) return urls;
  const place = at === undefined ? `${RUNS}/ holds no live federation` : `no live federation runs in ${at}`;
  throw GatewayRefused.definitely(
    'NO_GATEWAY',
    `${place}; watershed live <file> starts one, or name one with --at`,
  );
}

/** Hosts of any cluster confirm a deletion or a policy, also of a pod that lies at another. Throws GatewayRefused if that is so here. */
export function checkIsHere(
  { name, isBegun }: RecordedPod,
  places: readonly PodPlace[],
  otherwise = '',
): void {
  const heard = places.filter(({ isSilent }) => !isSilent);
  if (!isBegun || heard.length === 0 || heard.some(isKnownAt)) return;
  const retryable = heard.length < places.length;
  const hosts = `no pod host of ${heard[0]!.host.split('/')[0]}${retryable ? ' that answers' : ''}`;
  const detail = `${hosts} has heard of ${name}; name a gateway of its cluster with --at${otherwise}`;
  throw new GatewayRefused({ code: 'UNKNOWN_POD', definite: true, retryable, retryAfterMs: 0, detail });
}

function isKnownAt({ isDeleted, policyVersion }: PodPlace): boolean {
  return isDeleted || policyVersion !== 0;
}

/**
 * Where a federation with several clusters is meant, the gateways of the one that knows a pod: the first would take a write of it, too, and
 * begin a second pod. Null: there is no choice, or no cluster knows it.
 * @param isEnding a deletion that is repeated stays with its cluster, and does not go on to the one to which the pod has moved
 */
export async function findGatewaysOf(
  { name, number }: RecordedPod,
  identity: Identity,
  at: string | undefined,
  isEnding: boolean,
): Promise<string[] | null> {
  const folder = at ?? findRunningFederation(RUNS);
  const nodes = folder === null || AN_ADDRESS.test(folder) ? [] : (readNodes(folder) ?? []);
  const clusterOf = (node: ListedNode): string => node.name.split('/')[0]!;
  const clusters = [...new Set(nodes.filter(({ types }) => types.includes('pod-host')).map(clusterOf))];
  if (clusters.length < 2) return null;
  const found = await Promise.all(
    clusters.map(async (cluster) => {
      const urls = nodes
        .filter((one) => clusterOf(one) === cluster && one.types.includes('gateway'))
        .map(({ url }) => url);
      return { cluster, urls, places: await new PodOwner(identity, urls).where(number).catch(() => []) };
    }),
  );
  const knowing = found.filter(({ places }) => places.some(isKnownAt));
  const living = knowing.filter(({ places }) => !places.some(({ isDeleted }) => isDeleted));
  const chosen = (isEnding ? undefined : living[0]) ?? knowing[0];
  for (const { cluster, urls } of living.filter((one) => one !== chosen))
    complain(`This is about ${name} at ${chosen!.cluster}. It lies at ${cluster} as well: --at ${urls[0]}`);
  return chosen?.urls ?? null;
}

export function checkName(name: string): void {
  if (!NAME.test(name))
    throw new Misused(
      `${JSON.stringify(name)} is no name for a pod: up to 64 letters, digits and . _ - are, a letter or digit first`,
    );
}
