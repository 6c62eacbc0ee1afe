import { hashRuling, type Ruling, type RulingTerms } from '../../../core/rulings/ruling.ts';
import { RULE, TRUST_RESULT, type TrustResult } from '../../../core/rulings/rulings.ts';
import { trustAt } from '../../../core/directory/trust-reports.ts';
import { genesisHash } from '../../../core/trust/genesis.ts';
import { envelopeOf, SECOND_US, type Rig } from '../../support/rig.ts';
import { inEnglish } from '../../support/reasons.ts';

let n = 5_000;

/** Signs a ruling that sets a node's level for an hour. The default issuer is the first operator of the node's cluster. */
export function signRuling(
  rig: Rig,
  node: string,
  level: number,
  changes: Partial<RulingTerms> = {},
): Ruling {
  const { genesis } = rig.node(node).given;
  const wallUs = rig.nowUs + rig.wallOffsetUs;
  const terms = {
    genesis: genesisHash(rig.cast, genesis),
    subject: rig.peer(node),
    issuer: genesis.operators[0],
    wallUs,
    level,
    untilWallUs: wallUs + 3_600 * SECOND_US,
    ceiling: level,
    runBy: '',
    ...changes,
  };
  return { ...terms, signature: rig.cast.sign(terms.issuer, hashRuling(rig.cast, terms)) };
}

/** Returns the node's reply: an error, '' for success, or null if there was none. */
export function send(rig: Rig, kind: number, from: number, at: string, body: object): string | null {
  rig.deliver(envelopeOf(kind, from, rig.peer(at), body, { n: ++n }));
  rig.pump();
  const reply = rig.mail.find((one) => one.kind === TRUST_RESULT && one.n === n);
  return inEnglish((reply?.body as TrustResult | undefined)?.fault ?? null);
}

export function submit(rig: Rig, at: string, ruling: Ruling): string | null {
  return send(rig, RULE, ruling.issuer, at, { ruling });
}

/** Returns the level at which an index node lists a node. */
export function listedLevel(rig: Rig, at: string, node: string): number {
  const { index } = rig.node(at);
  return trustAt(rig.node(at), index!, rig.nowOf(rig.station(at)), index!.directory.slotOf(rig.peer(node)));
}

export function restart(rig: Rig, ...names: string[]): void {
  for (const name of names) rig.crash(name);
  for (const name of names) rig.boot(name);
  rig.pump();
  rig.advance(10 * SECOND_US);
}
