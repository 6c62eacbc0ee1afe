/** Runs the commands of docs/guides/upgrading.md. */
import { execSync } from 'node:child_process';
import { expect } from 'chai';
import { readSource } from '../support/repository.ts';
import { READY, type Pilot, type PilotNode } from './pilot.ts';
import type { Release } from './release.ts';

export const [BACK_UP, UPGRADE, GO_BACK, OLD_BACK_UP, OLD_GO_BACK] = [
  ...readSource('docs/guides/upgrading.md').matchAll(/```sh\n([^`]*)```/g),
].map(([, block]) => block.trim().split(/\n */));

/** Stops the node, and runs a block of the guide on it with this release. */
export async function followGuide(
  pilot: Pilot,
  lines: readonly string[],
  node: PilotNode,
  release: Release,
): Promise<void> {
  expect(await node.daemon!.stop()).to.equal(0);
  node.release = release;
  for (const line of lines.map((one) => one.replaceAll('paris', node.name))) {
    const words = line.replace(/^watershed /, '');
    if (words === line) execSync(line, { cwd: pilot.cwd });
    else if (!words.startsWith('node start')) await release.must(words, pilot);
    else await (node.daemon = release.start(words, pilot)).waitFor(READY);
  }
}
