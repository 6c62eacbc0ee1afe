/** The commands that follow each step of setting up a cluster. They go to stderr, which scripts do not capture. */
import type { Board } from '../../core/board/board.ts';
import { nodeNamesOf } from '../../core/board/supply.ts';
import { numberOfChange } from '../../core/governance/documents/changes.ts';
import { mayDecide, type Track } from '../../core/governance/documents/tracks.ts';
import { SAFEGUARDED_TRACKS } from '../../core/governance/rules/safeguards.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import { VERIFIED } from '../../core/trust/attestation.ts';
import { isRemoved } from '../../core/trust/genesis.ts';
import { describeDuration } from '../../live/client/change-text.ts';
import { escapeControls, printError, quoteForShell } from './lines.ts';

export function printStepsAfterKey(folder: string): void {
  printError('\nTo use this key in later commands:');
  printError(`  export WATERSHED_KEY=${folder}`);
  printError('To found a cluster, run this on its first host, with the public part as KEY:');
  printError('  watershed node start DIR --region REGION --address HOST \\');
  printError('    --found NAME --operators KEY');
  printError('To become an operator of an existing cluster:');
  printError(`  watershed apply FILE --name NAME --key ${folder}`);
}

export function printStepsAfterApplication(fingerprint: string): void {
  printError('The operators compare it, and admit the node:');
  printError(`  watershed cluster sign --approve ${fingerprint}`);
  printError('They append =verified to trust it with personal requests and primary replicas.\n');
}

export function printStepsAfterFounding(fingerprint: string): void {
  printError('The operators compare it, and admit the node:');
  printError(`  watershed cluster sign --approve ${fingerprint}=verified`);
  printError(`${WHY_VERIFIED}\n`);
}

export const WHY_VERIFIED =
  "The level verified trusts the node with members' chats and files. Without =verified, it gets the level peer, which serves neither.";

/** Suggests inviting members only once a gateway is verified. */
export function printStepsAfterAdmission(board: Board, levelOf: (node: Peer) => number): void {
  const gateways = board.members
    .filter(
      ({ grant, card }) => card?.roles.includes('gateway') && !isRemoved(board.authority, grant.subject),
    )
    .map(({ grant }) => grant.subject);
  if (gateways.some((node) => levelOf(node) === VERIFIED))
    printError('To invite a member:  watershed ledger invite NAME');
  else if (gateways.length === 0) printError('Members need a gateway, and the cluster has none yet.');
  else {
    printError("No gateway is verified yet. To trust one with members' chats and files:");
    printError(`  ${commandToSetLevel(nodeNamesOf(board).get(gateways[0])!, 'verified')}`);
  }
  printError('To add a host:       watershed cluster invite');
}

export function commandToSetLevel(name: string, level: string): string {
  const node = escapeControls(quoteForShell(name));
  return `watershed trust ${level === 'experimental' ? `revoke ${node}` : `attest ${node} --level ${level}`}`;
}

export function printStepsWithoutTariff(): void {
  printError('There is no tariff yet, so use is free. To set prices, e.g.:');
  printError('  watershed ledger tariff --fixed 3.50EUR --block 0.004EUR');
}

export function printStepsAfterFirstTariff(operators: number): void {
  printError('To adopt voting rules, after which every tariff needs a vote:');
  if (operators > 1) return printError('  watershed cluster sign --approve charter');
  printError('  watershed cluster sign --approve charter \\');
  printError('    --rule membership.endsEarly=yes --rule membership.probation=0s');
  printError(
    `The two rules let you admit co-founders at once. Without them, ${describeAdmissionWaits(SAFEGUARDED_TRACKS)}.`,
  );
}

/** Describes how long a sole operator waits for a second voter under these tracks. Returns null if there is no wait. */
export function describeAdmissionWaits(tracks: readonly Track[]): string | null {
  const track = tracks.find((one) => mayDecide(one, numberOfChange('admit-operator')));
  if (track === undefined) return null;
  const voteUs = track.discussionUs + (track.endsEarly ? 0 : track.ballotUs) + track.timelockUs;
  const waits = [
    ...(voteUs > 0 ? [`needs a vote of ${describeDuration(voteUs)}`] : []),
    ...(track.probationUs > 0 ? [`cannot vote for ${describeDuration(track.probationUs)}`] : []),
  ];
  return waits.length === 0 ? null : `a further operator ${waits.join(', and then ')}`;
}

export function printStepsAfterCharter(tracks: readonly Track[]): void {
  printError('A further operator starts with: watershed cluster key DIR --save-gateway URL');
  if (describeAdmissionWaits(tracks) !== null) return;
  printError('Admit the co-founders and restore the waits in one proposal:');
  printError('  watershed propose Admit --admit FILE --admit FILE \\');
  printError('    --rule membership.endsEarly=no --rule membership.probation=30d');
}

export function printStepsAfterVoteToAdmit(): void {
  printError('To see the result: watershed decisions');
}
