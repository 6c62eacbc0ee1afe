/** Resolves the user's identity and the gateways to contact, and validates pod names. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  findRunningFederation,
  readGatewayUrls,
  readNodes,
  type ListedNode,
} from '../../live/pilot/federation-file.ts';
import { hasIdentity, openIdentity, ephemeralIdentity, type Identity } from '../../live/base/identity.ts';
import { RECORDS_FILE, type RecordedPod } from '../../live/client/pod-records.ts';
import { GatewayRefused, PodOwner, type ReplicaState } from '../../live/client/pod-owner.ts';
import { printError } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { ADDRESS_PATTERN } from './targets.ts';

const RUNS = 'runs';
/** Subcommands that create a missing key, and subcommands that need no key. */
const CREATES_KEY: readonly string[] = ['key', 'create', 'uploadFolder'];
const KEYLESS: readonly string[] = ['pack', 'show', 'upload', 'fetch'];
/** Pod names must also be valid file names. */
const NAME = /^[\p{L}\p{N}][\p{L}\p{N}._-]{0,63}$/u;

/** Only some commands create a key, so that a mistyped --owner does not silently become a new identity. */
export function identityFor(verb: string, folder: string): Identity {
  if (hasIdentity(folder)) return openIdentity(folder);
  if (KEYLESS.includes(verb)) return ephemeralIdentity();
  const hint = `${folder}: no key found`;
  if (existsSync(join(folder, RECORDS_FILE)))
    throw new UsageError(`${hint}, only a pod list; restore the key that owns these pods`);
  if (!CREATES_KEY.includes(verb))
    throw new UsageError(
      `${hint}; give your key folder with --owner, or create a key with watershed pod key`,
    );
  const made = openIdentity(folder);
  printError(`Created your key in ${folder}. Keep it private: anyone who has it can act as you.`);
  printError('Back the folder up: a lost key cannot be replaced, and its pods are lost with it.');
  return made;
}

export function gatewaysAt(at: string | undefined): string[] {
  if (at !== undefined && ADDRESS_PATTERN.test(at)) {
    const named = at.split(',').map((one) => (/^https?:/.test(one) ? one : `http://${one}`));
    if (named.every((url) => URL.canParse(url))) return named;
    throw new UsageError(`--federation ${at}: expected URLs, e.g. http://10.0.0.1:4000`);
  }
  const folder = at ?? findRunningFederation(RUNS);
  const urls = folder === null ? null : readGatewayUrls(folder);
  if (urls !== null && urls.length > 0) return urls;
  const place = at === undefined ? `${RUNS}/ holds no live federation` : `no live federation runs in ${at}`;
  throw GatewayRefused.definitely(
    'NO_GATEWAY',
    `${place}; start one with watershed live <file>, or name a gateway with --gateway`,
  );
}

/** Throws if this cluster does not know the pod. Its hosts would otherwise confirm changes to another cluster's pod. */
export function checkPodIsKnown(
  { name, isBegun }: RecordedPod,
  places: readonly ReplicaState[],
  otherwise = '',
): void {
  const answering = places.filter(({ isSilent }) => !isSilent);
  if (!isBegun || answering.length === 0 || answering.some(isKnownAt)) return;
  const retryable = answering.length < places.length;
  const hosts = `no pod host of ${answering[0]!.host.split('/')[0]}${retryable ? ' that answers' : ''}`;
  const detail = `${hosts} knows ${name}; name a gateway of the pod's cluster with --federation${otherwise}`;
  throw new GatewayRefused({ code: 'UNKNOWN_POD', definite: true, retryable, retryAfterMs: 0, detail });
}

function isKnownAt({ isDeleted, policyVersion }: ReplicaState): boolean {
  return isDeleted || policyVersion !== 0;
}

/**
 * Returns the gateways of the cluster that knows the pod, because a write to any other cluster would create a second
 * pod. Returns null if there is only one cluster, or if no cluster knows the pod.
 * @param isEnding true for a deletion. A repeated deletion goes to its original cluster, even if the pod has moved.
 */
export async function findGatewaysOf(
  { name, number }: RecordedPod,
  identity: Identity,
  at: string | undefined,
  isEnding: boolean,
): Promise<string[] | null> {
  const folder = at ?? findRunningFederation(RUNS);
  const nodes = folder === null || ADDRESS_PATTERN.test(folder) ? [] : (readNodes(folder) ?? []);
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
    printError(
      `Using ${name} in ${chosen!.cluster}. It is also stored in ${cluster}: --federation ${urls[0]}`,
    );
  return chosen?.urls ?? null;
}

export function checkName(name: string): void {
  if (!NAME.test(name))
    throw new UsageError(
      `${JSON.stringify(name)} is not a valid pod name; use up to 64 letters, digits and . _ -, starting with a letter or digit`,
    );
}
