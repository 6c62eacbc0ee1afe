/** Which branch of a fork a simulated operator chooses (R8.2-5). */
import type { Fork } from '../../../core/governance/log/branches.ts';
import { headsOf, isQuorumAt, type Choice } from '../../../core/governance/log/settlement.ts';
import { compareTexts } from '../../../core/kernel/texts.ts';
import type { Peer } from '../../../core/kernel/peers.ts';
import { drawKeyed, keyOfName } from '../../engine/seeds.ts';

/** Returns the branch on which operators agree: the one with the latest signature, or else the one with the smallest hash. */
export function findAgreedBranch(fork: Fork, choices: readonly Choice[]): string {
  const names = fork.branches.map(({ first }) => first).sort(compareTexts);
  return choices.findLast(({ entry, isSigned }) => isSigned && names.includes(entry))?.entry ?? names[0];
}

/**
 * Returns the choice of an operator who is hard to work with. Its first choice is random, so choices may split. After that,
 * one operator has lost its key and returns null, as long as each branch has a quorum without it.
 */
export function drawBranch(
  root: number,
  fork: Fork,
  choices: readonly Choice[],
  operator: Peer,
): string | null {
  const { branches, before, votersBefore } = fork;
  const draw = (salt: number, count: number): number => drawKeyed(root, keyOfName(before), salt) % count;
  const place = votersBefore.indexOf(operator);
  if (choices.every((one) => one.operator !== operator))
    return branches[draw(place + 2, branches.length)].first;
  const isLost = place === draw(0, votersBefore.length);
  if (isLost && isQuorumAt(fork, headsOf(branches), (one) => one !== operator)) return null;
  return findAgreedBranch(fork, choices);
}
