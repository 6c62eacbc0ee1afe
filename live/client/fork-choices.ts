/** The operators' choices in an unsettled fork, and the next step towards settling it (R8.2-5). */
import type { WaitingDocument } from '../../core/board/waiting.ts';
import { quorumOf } from '../../core/governance/consensus/quorum.ts';
import { openDocumentsOf, type Archive } from '../../core/governance/log/archive.ts';
import type { Fork } from '../../core/governance/log/branches.ts';
import { openForkOf, rivalsOf } from '../../core/governance/log/decisions.ts';
import {
  choicesIn,
  headsOf,
  isQuorumAt,
  nextChoices,
  type Choice,
} from '../../core/governance/log/settlement.ts';
import type { Peer, Pure } from '../../core/kernel/peers.ts';

export interface ForkChoices {
  readonly fork: Fork;
  readonly choices: readonly Choice[];
  /** The operators who vote at the end of any branch. */
  readonly voters: readonly Peer[];
  /** The entry that each of them has chosen last. */
  readonly chosen: ReadonlyMap<Peer, string>;
}

/** The archive must end in a fork. */
export function readChoices(pure: Pure, archive: Archive): ForkChoices {
  const fork = openForkOf(pure, archive)!;
  const choices = choicesIn(fork, openDocumentsOf(archive, 'resolution'));
  const voters = [...new Set(fork.branches.flatMap(({ heads }) => heads.flatMap(votersIn(fork))))];
  const chosen = new Map<Peer, string>();
  for (const { operator, entry } of choices)
    if (voters.includes(operator) && fork.entries.get(entry)?.first === entry) chosen.set(operator, entry);
  return { fork, choices, voters, chosen };
}

function votersIn({ entries }: Fork): (head: string) => readonly Peer[] {
  return (head) => entries.get(head)!.voters;
}

/** Describes the settlement for one branch. Its signers are the operators who have chosen it and have nothing more to sign now. */
export function fromSettlement(
  { fork, choices, voters, chosen }: ForkChoices,
  entry: string,
): WaitingDocument {
  const isDone = (one: Peer): boolean =>
    chosen.get(one) === entry && nextChoices(fork, choices, one, entry).length === 0;
  const quorums = headsOf(fork.branches)
    .map(votersIn(fork))
    .map((operators) => ({ operators, needed: quorumOf(operators.length) }));
  return { kind: 'settlement', entry, hash: entry, signers: voters.filter(isDone), quorums };
}

/** Returns a settlement for each branch that an operator has chosen. */
export function waitingSettlementsOf(pure: Pure, archive: Archive): WaitingDocument[] {
  if (rivalsOf(archive).length < 2) return [];
  const known = readChoices(pure, archive);
  return [...new Set(known.chosen.values())].map((entry) => fromSettlement(known, entry));
}

/** Returns the choices to which the others should defer. An operator whom one branch has removed cannot hold them up. */
export function listWeightyChoices({ fork, chosen }: ForkChoices): [operator: Peer, entry: string][] {
  const electorates = headsOf(fork.branches).map(votersIn(fork));
  return [...chosen].filter(([operator]) => electorates.every((voters) => voters.includes(operator)));
}

export function describeChoices(
  chosen: Iterable<readonly [operator: Peer, entry: string]>,
  labelOf: (operator: Peer) => string,
): string {
  return [...chosen].map(([operator, entry]) => `${labelOf(operator)} chose ${entry.slice(0, 8)}`).join(', ');
}

export function adviseSettling(pure: Pure, archive: Archive, labelOf: (operator: Peer) => string): string {
  const scope = archive.charter.council === null ? '' : ' --scope council';
  const known = readChoices(pure, archive);
  const { fork, choices, voters, chosen } = known;
  if (chosen.size === 0)
    return `Compare the decisions and agree on one. A quorum of each branch's operators then runs \`watershed settle ID${scope}\` with that decision's id. To see the ids, run: watershed decisions${scope}`;
  const heads = headsOf(fork.branches);
  const mayAgreeOn = (entry: string, absent?: Peer): boolean =>
    isQuorumAt(fork, heads, (one) => one !== absent && (chosen.get(one) ?? entry) === entry);
  const entries = [...new Set(chosen.values())].filter((entry) => mayAgreeOn(entry));
  const canAct = (operator: Peer): boolean =>
    (chosen.get(operator) ?? entries[0]) === entries[0] &&
    nextChoices(fork, choices, operator, entries[0]).length > 0;
  const awaited = entries.length === 1 ? voters.filter(canAct) : [];
  if (awaited.length === 0)
    return `The operators disagree: ${describeChoices(chosen, labelOf)}. Agree on one decision. Each operator who chose another then runs: watershed settle ID --change${scope}`;
  const names = awaited.map((one) => `${labelOf(one)}${chosen.has(one) ? ' (again)' : ''}`);
  const who = awaited.every((one) => !mayAgreeOn(entries[0], one)) ? names.join(' and ') : names.join(' or ');
  return `So far, ${describeChoices(chosen, labelOf)}. To agree, ${who} must run: watershed settle ${entries[0].slice(0, 8)}${scope}`;
}
