import { isCapability } from '../schema/capabilities.ts';
import type { Peer } from '../kernel/peers.ts';
import { openDocumentsOf } from './log/archive.ts';
import { CHANGES, numberOfChange } from './documents/changes.ts';
import { CLUSTER, type Proposal } from './documents/documents.ts';
import { sign, type Governance, type GovernanceStep } from './state.ts';
import { clusterOf, findRfcError } from './councils/rfcs.ts';
import { MAX_OPEN } from './log/intake.ts';

const READY = numberOfChange('ready');

/** Declares to a council the protocol changes that this release supports and the cluster's operators approved. */
export function declareReadiness(step: GovernanceStep, council: Governance): void {
  const { now, node } = step;
  const { chain } = council.archive;
  if (chain.rfcs.size === 0) return;
  const cluster = clusterOf(chain.rules, node.self);
  const track = chain.rules.tracks.find(({ decides }) => decides.includes(READY));
  if (cluster === undefined || track === undefined) return;

  const ownProposals = proposalsBy(council, node.self);
  for (const [name, { ready }] of chain.rfcs) {
    const isReady = isCapability(name) && hasDecided(step, name);
    const change = {
      what: READY,
      name: `${name} ${cluster}`,
      value: Number(isReady),
      subject: null,
      validator: null,
    };
    // This node's latest declaration that has not been counted yet.
    const last = ownProposals.findLast(({ changes }) => changes[0].name === change.name);
    const wasReady = last === undefined ? ready.includes(cluster) : last.changes[0].value === 1;
    if (wasReady === isReady || ownProposals.length >= MAX_OPEN) continue;
    const proposal: Proposal = {
      chain: chain.id,
      author: node.self,
      track: track.name,
      title: change.name,
      changes: [change],
      wallUs: now.wallUs,
      signature: '',
    };
    if (findRfcError(node.pure, chain, proposal) === null) sign(step, council, { proposal });
  }
}

/** Returns a node's open proposals, including those that it is still signing, oldest first. */
export function proposalsBy({ archive, signing }: Governance, node: Peer): Proposal[] {
  const unsigned = [...signing.values()].flatMap(({ proposal }) => proposal ?? []);
  return [...openDocumentsOf(archive, 'proposal'), ...unsigned]
    .filter(({ author }) => author === node)
    .sort((left, right) => left.wallUs - right.wallUs);
}

function hasDecided({ state }: GovernanceStep, name: string): boolean {
  const settled = state!.scopes.get(CLUSTER)?.inForce.settled ?? [];
  return settled.some((one) => CHANGES[one.what] === 'ready' && one.name === name && one.value === 1);
}
