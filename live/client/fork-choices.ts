/** The operators' choices in an unsettled fork, and the next step towards settling it (R8.2-5). */
import { nameOf } from '../../core/governance/documents/hashes.ts';
import { openDocumentsOf, type Archive } from '../../core/governance/log/archive.ts';
import { resolversOf, rivalsOf } from '../../core/governance/log/decisions.ts';
import type { Peer, Pure } from '../../core/kernel/peers.ts';

export interface ForkChoice {
  readonly operator: Peer;
  /** The hashes of the entries that the operator has signed. A changed choice adds one. */
  readonly entries: readonly string[];
}

/** Returns one item for each operator whose signature is needed. */
export function listChoices(pure: Pure, archive: Archive): ForkChoice[] {
  const rivals = rivalsOf(archive);
  const names = rivals.map(({ entry }) => nameOf(pure, 'entry', entry));
  const resolutions = openDocumentsOf(archive, 'resolution').filter(
    ({ height, entry }) => height === archive.chain.height + 1 && names.includes(entry),
  );
  return resolversOf(archive.chain, rivals).map((operator) => ({
    operator,
    entries: resolutions.filter((one) => one.operator === operator).map(({ entry }) => entry),
  }));
}

/** Returns the choices of the operators who have signed only other entries. */
export function findOpposed(choices: readonly ForkChoice[], entry: string): ForkChoice[] {
  return choices.filter(({ entries }) => entries.length > 0 && !entries.includes(entry));
}

export function describeChoices(choices: readonly ForkChoice[], labelOf: (operator: Peer) => string): string {
  return choices
    .filter(({ entries }) => entries.length > 0)
    .map(
      ({ operator, entries }) =>
        `${labelOf(operator)} chose ${entries.map((one) => one.slice(0, 8)).join(' and ')}`,
    )
    .join(', ');
}

export function adviseSettling(pure: Pure, archive: Archive, labelOf: (operator: Peer) => string): string {
  const scope = archive.charter.council === null ? '' : ' --scope council';
  const choices = listChoices(pure, archive);
  const signed = [...new Set(choices.flatMap(({ entries }) => entries))];
  const unopposed = signed.filter((entry) => findOpposed(choices, entry).length === 0);
  if (signed.length > 0 && unopposed.length === 0)
    return `The operators disagree: ${describeChoices(choices, labelOf)}. Agree on one decision. Each operator who chose another then runs: watershed settle ID --change${scope}`;
  if (unopposed.length !== 1)
    return `Compare the decisions and agree on one. Every operator then runs \`watershed settle ID${scope}\` with that decision's id. To see the ids, run: watershed decisions${scope}`;
  const awaited = choices
    .filter(({ entries }) => entries.length === 0)
    .map(({ operator }) => labelOf(operator));
  return `So far, ${describeChoices(choices, labelOf)}. To agree, ${awaited.join(' and ')} must run: watershed settle ${unopposed[0].slice(0, 8)}${scope}`;
}
