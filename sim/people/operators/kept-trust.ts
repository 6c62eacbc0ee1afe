import {
  isKeptBatch,
  mergeKeptBatch,
  nameOfTrustDocument,
  takesRights,
  trustDocumentShape,
  type TrustDocument,
} from '../../../core/board/trust-documents.ts';
import { rulingsOf } from '../../../core/board/renewal.ts';
import { isSameSeries, outranks, type Ruling } from '../../../core/rulings/ruling.ts';
import { presentSinceWallUs } from '../../../core/trust/genesis.ts';
import { renumber } from '../../base/wire.ts';
import type { Machine } from '../../world/machine.ts';
import type { World } from '../../world/world.ts';

/** The rulings and peering batches in the key folders of one cluster's operators (R6.1-14). */
export class KeptTrust {
  private readonly world: World;
  /** By name, in the world's peer numbers. */
  private readonly documents = new Map<string, TrustDocument>();

  constructor(world: World) {
    this.world = world;
  }

  keep(machine: Machine): void {
    for (const [name, document] of this.listAt(machine))
      if (!this.documents.has(name)) this.documents.set(name, translate(machine, document));
  }

  /**
   * Merges the batches that a node lacks into its board, and returns the rulings to send to it. A closed node gets only
   * the documents that take rights away. The others follow with the first command after the opening.
   */
  resubmit(machine: Machine): Ruling[] {
    const { node, index } = machine;
    const listed = this.listAt(machine);
    const lacking = [...this.documents]
      .filter(([name, one]) => !listed.has(name) && (node.config.isClosed !== true || takesRights(one)))
      .map(([, document]) => document);
    for (const document of lacking.filter(({ batch }) => batch !== null)) {
      const replica = this.world.boards!.replicas[index];
      mergeKeptBatch(replica.board, translate(machine, document).batch!, node.self);
      replica.apply();
    }
    return lacking.flatMap(({ ruling }) => (ruling === null || this.isReplaced(ruling) ? [] : [ruling]));
  }

  /** Returns true if a kept batch of the node's present operators ends these peerings. */
  hasEnding({ node }: Machine, peerings: readonly string[]): boolean {
    const sinceWallUs = presentSinceWallUs(node.config.genesis);
    return [...this.documents.values()].some(
      ({ batch }) =>
        batch !== null &&
        batch.terms.fromWallUs >= sinceWallUs &&
        peerings.every((one) => batch.terms.revocations.includes(one)),
    );
  }

  private isReplaced(ruling: Ruling): boolean {
    return [...this.documents.values()].some(
      ({ ruling: other }) =>
        other?.subject === ruling.subject && isSameSeries(other, ruling) && outranks(other, ruling),
    );
  }

  /** Returns a node's documents by name, in its own peer numbers. */
  private listAt({ node, index }: Machine): Map<string, TrustDocument> {
    const batches = this.world.boards?.replicas[index].board.complete.filter(isKeptBatch) ?? [];
    const documents = [
      ...[...rulingsOf(node).values()].flat().map((ruling) => ({ ruling, batch: null })),
      ...batches.map((batch) => ({ ruling: null, batch })),
    ];
    return new Map(documents.map((one) => [nameOfTrustDocument(node.pure, one), one]));
  }
}

/** Converts between a node's peer numbers and the world's, in either direction. */
function translate({ node, peer }: Machine, document: TrustDocument): TrustDocument {
  const mask = node.self ^ peer;
  return mask === 0 ? document : renumber(trustDocumentShape, document, (one) => one ^ mask);
}
