import { offersOf } from '../../../core/board/batches.ts';
import { Board } from '../../../core/board/board.ts';
import { signReport } from '../../../core/board/report-writer.ts';
import type { BatchTerms, BoardContents } from '../../../core/board/shapes.ts';
import { renumberConfig } from '../../base/wire.ts';
import type { World } from '../../world/world.ts';
import { cardOf, signerOf } from './replica.ts';
import { admissionOf, type Signers } from './signers.ts';

/** Returns each cluster's board at the start of the run, with the documents that its nodes are configured with. */
export function foundBoards(world: World, signers: Signers): BoardContents[] {
  const { identities: ids, machines, scenario } = world;
  const boards = scenario.clusters.map((_, cluster) => {
    const own = machines.filter((one) => one.cluster === cluster);
    const founders = own.filter(({ node }) => node.given.certificate !== null);
    const { node, peer } = founders[0] ?? own[0];
    const { genesis, certificate, record, peerings } = renumberConfig(node.given, node.self ^ peer);
    const board = new Board(ids, { authority: () => genesis, wallUs: () => 0 });
    const terms: BatchTerms = {
      genesis: board.genesis,
      fromWallUs: 0,
      untilWallUs: certificate?.untilWallUs ?? 0,
      admissions: founders.map((one) => ({ subject: one.peer, name: cardOf(one).name, ...admissionOf(one) })),
      record,
      peerings: peerings.map(({ peering }) => peering),
      revocations: [],
    };
    for (const operator of genesis.operators.slice(0, genesis.threshold))
      signers.sign(board, terms, operator);
    for (const one of founders) board.updateCard(cardOf(one), signerOf(world, ids, one.peer));
    return board;
  });
  for (const { record, complete, genesis } of boards) {
    const bridge = record!.bridges.at(0)?.peer;
    for (const offer of complete.flatMap(offersOf)) {
      if (bridge === undefined) continue;
      const to = [offer.terms.left, offer.terms.right].find((side) => side.genesis !== genesis)!.genesis;
      const none = { decisions: '', revocations: [], models: [], names: [], issuedWallUs: 0 };
      const report = signReport(
        { to, bridge, record: record!, offers: [offer], ...none },
        signerOf(world, ids, bridge),
      );
      boards.find((one) => one.genesis === to)!.mergeReport(report);
    }
  }
  return boards.map(({ contents }) => contents);
}
