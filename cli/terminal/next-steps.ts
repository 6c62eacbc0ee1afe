/** The commands that follow each step of setting up a cluster. They go to stderr, which scripts do not capture. */
import { printError } from './lines.ts';

export function printStepsAfterKey(folder: string): void {
  printError('\nTo use this key in later commands:');
  printError(`  export WATERSHED_KEY=${folder}`);
  printError('To found a cluster, run this on its first host, with the public part as KEY:');
  printError('  watershed node start DIR --region REGION --address HOST \\');
  printError('    --found NAME --operators KEY');
  printError('To become an operator of an existing cluster:');
  printError('  watershed ledger subscribe KEY      (one of its operators runs this)');
  printError(`  watershed apply FILE --name NAME --key ${folder}`);
}

export function printStepsAfterApplication(fingerprint: string): void {
  printError('The operators compare it, and admit the node:');
  printError(`  watershed cluster sign --approve ${fingerprint}`);
  printError('They append =verified to trust it with personal requests and primary replicas.\n');
}

export function printStepsAfterAdmission(): void {
  printError('To invite a member:  watershed ledger invite NAME');
  printError('To add a host:       watershed cluster invite');
}

export function printStepsAfterFirstTariff(): void {
  printError('To adopt voting rules, after which every tariff needs a vote:');
  printError('  watershed cluster sign --approve charter');
}

export function printStepsAfterCharter(): void {
  printError('A further operator starts with: watershed cluster key DIR --save-gateway URL');
}

export function printStepsAfterApplicantAccount(): void {
  printError("To become an operator, the key's owner runs:");
  printError('  watershed apply FILE --name NAME --key DIR');
}

export function printStepsAfterVoteToAdmit(): void {
  printError('To see the result: watershed decisions');
}
