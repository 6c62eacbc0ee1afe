import type { Batch } from '../../core/board/shapes.ts';
import { clusterArchiveOf } from '../../core/governance/state.ts';
import { certificateOf } from '../../core/membership/affiliation.ts';
import { isRemoved, presentSinceWallUs } from '../../core/trust/genesis.ts';
import { isRenewal } from '../base/peerings.ts';
import type { Replica } from '../people/boards/replica.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';

/** Checks that the boards of a cluster converge, and that the items that operators have signed take effect on the nodes. */
export function unmetByBoards(world: World, machines: readonly Machine[]): string[] {
  const { boards, nowUs } = world;
  if (boards === null) return [];
  const wanted = machines
    .map(({ index }) => boards.replicas[index])
    .filter(({ isRunning, hasLeft, machine }) => isRunning && !hasLeft && !staysRemoved(world, machine));
  const members = wanted.filter(({ machine }) => machine.node.membership !== null);
  const bridged = new Set(
    members.filter(({ machine }) => machine.node.bridge !== null).map(({ machine }) => machine.spec.cluster),
  );
  const running = new Set(members.map(({ machine }) => machine.spec.cluster));
  return wanted.flatMap((replica) => {
    const { spec, cluster } = replica.machine;
    const others = members.filter(({ machine }) => machine.cluster === cluster);
    if (members.includes(replica))
      return [
        ...missingItems(world, replica, others),
        ...wrongDrafts(world, replica, others),
        ...missingPeerings(world, replica.machine, bridged, running),
      ];
    const isDue =
      spec.isAdmitted !== false &&
      spec.isRenewed !== false &&
      spec.isUnreachable !== true &&
      nowUs >= replica.wantedUs! + (spec.approvedAfterUs ?? 0);
    // A node joins through its seeds, so it needs one that is a member.
    const hasSponsor = others.some(({ machine }) =>
      replica.sponsors.some(({ address }) => address === machine.spec.name),
    );
    return isDue && hasSponsor
      ? [`${spec.name} is not a member although its operators sign its admission`]
      : [];
  });
}

/** Goes by the cluster's longest log, because a removed node's own log may lack its readmission. */
function staysRemoved({ machines, settlements, nowUs }: World, subject: Machine): boolean {
  if (!settlements.wasRemoved(subject, nowUs)) return false;
  const heightOf = ({ node }: Machine): number => clusterArchiveOf(node)?.chain.height ?? -1;
  const { node } = machines
    .filter(({ cluster, isUp }) => isUp && cluster === subject.cluster)
    .reduce((best, one) => (heightOf(one) > heightOf(best) ? one : best));
  return isRemoved(node.config.genesis, node.pure.peerOf(subject.node.pure.idOf(subject.node.self)));
}

/** Batches of earlier operators are exempt: a node that has missed one gets its contents with the next renewal. */
function missingItems(world: World, { board, machine }: Replica, others: readonly Replica[]): string[] {
  const { node, spec } = machine;
  const lines = new Set<string>();
  const sinceWallUs = presentSinceWallUs(node.config.genesis);
  for (const other of others)
    for (const [hash, { terms }] of other.board.batches)
      if (
        terms.fromWallUs >= sinceWallUs &&
        countSignatures(board, hash) < countSignatures(other.board, hash)
      )
        lines.add(`${spec.name} lacks signatures of the batch dated ${terms.fromWallUs} µs`);
  // Concurrent renewals can have the same date, and any of them will do.
  const { fromWallUs = -1, untilWallUs = 0 } = certificateOf(node) ?? {};
  for (const { terms, endorsements, isComplete } of board.batches.values())
    if (
      isComplete &&
      terms.fromWallUs > fromWallUs &&
      terms.untilWallUs > untilWallUs &&
      terms.admissions.some(({ subject }) => subject === node.self) &&
      !isVoid(world, machine, { terms, endorsements })
    )
      lines.add(`${spec.name} has not replaced its admission that ends at ${untilWallUs} µs`);
  return [...lines];
}

/**
 * Returns true if a batch lacks the signatures that the node's log requires at its date. Operators can complete such a
 * batch at a node that has not yet learned of a higher threshold or of an operator's removal.
 */
function isVoid(
  { writtenDecisions }: World,
  machine: Machine,
  { terms, endorsements }: Pick<Batch, 'terms' | 'endorsements'>,
): boolean {
  const term = writtenDecisions.termAt(machine, terms.fromWallUs);
  if (term === null) return false;
  const signers = endorsements.map(({ operator }) => machine.node.pure.idOf(operator));
  return term.operators.filter((id) => signers.includes(id)).length < term.threshold;
}

/** A member needs every signature that another member has for a draft, and none that an operator did not give. */
function wrongDrafts(
  { boards }: World,
  { board, machine: { node, spec } }: Replica,
  others: readonly Replica[],
): string[] {
  const lines = new Set<string>();
  for (const other of others)
    for (const [hash, { terms }] of other.board.drafts)
      if (
        terms.draftedWallUs >= presentSinceWallUs(node.config.genesis) &&
        countSignatures(board, hash) < countSignatures(other.board, hash)
      )
        lines.add(`${spec.name} lacks signatures of the draft dated ${terms.draftedWallUs} µs`);
  for (const [hash, { terms, endorsements }] of board.drafts)
    if (
      endorsements.some(
        ({ operator }) => !boards!.signers.batchSigners.get(hash)!.has(board.ids.idOf(operator)),
      )
    )
      lines.add(`${spec.name} holds a forged signature of the draft dated ${terms.draftedWallUs} µs`);
  return [...lines];
}

function countSignatures({ batches, drafts, authority }: Replica['board'], hash: string): number {
  return (
    (batches.get(hash) ?? drafts.get(hash))?.endorsements.filter(({ operator }) =>
      authority.operators.includes(operator),
    ).length ?? 0
  );
}

function missingPeerings(
  { peerings, nowUs }: World,
  { node, spec }: Machine,
  bridged: ReadonlySet<string>,
  running: ReadonlySet<string>,
): string[] {
  const agreements = node.bridge === null ? node.config.peerings : [...node.bridge.agreements.held.values()];
  return [...peerings.latestOf(spec.cluster, nowUs)].flatMap(([other, { version, withdrawnUs }]) => {
    // Terms travel only between bridges, but any member delivers the end of a peering.
    const senders = nowUs >= withdrawnUs ? running : bridged;
    if (!bridged.has(spec.cluster) || !senders.has(other)) return [];
    const held = agreements.find(
      ({ peering: { left, right }, revocation }) =>
        revocation === null && [left.cluster, right.cluster].includes(other),
    );
    if (nowUs >= withdrawnUs)
      return held === undefined ? [] : [`${spec.name} keeps the ended peering with ${other}`];
    return held !== undefined && (held.peering.version === version || isRenewal(held.peering))
      ? []
      : [`${spec.name} lacks version ${version} of the peering with ${other}`];
  });
}
