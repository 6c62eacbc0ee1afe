/** Runs the commands of docs/guides/upgrading.md on earlier releases, and checks what going back keeps and loses. */
import { execSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { IN_THE_EU, Pilot, READY, type PilotNode } from '../compat/pilot.ts';
import {
  CURRENT,
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  type Release,
} from '../compat/release.ts';
import { eventually } from '../live/hosts.ts';
import { readSource } from '../support/repository.ts';
import { describeLong } from '../support/long.ts';

const [BACK_UP, UPGRADE, GO_BACK, OLD_BACK_UP, OLD_GO_BACK] = [
  ...readSource('docs/guides/upgrading.md').matchAll(/```sh\n([^`]*)```/g),
].map(([, block]) => block.trim().split(/\n */));
const MODEL = 'watershed/hashed-ngrams-v1';
const OPTIONS = `--region eu/fr --roles gateway,index,compute,pod-host --pod-storage 100MB --model ${MODEL}=built-in`;
/** Pod numbers. The first three exist before the upgrade. */
const UNTOUCHED = 1;
const EDITED = 2;
const DELETED = 3;
const ADDED = 4;
const LARGE = 5;
const ENCRYPTED = { ...IN_THE_EU, encryptionRequired: true };
const PAID = /balance 1,?09\d\./;
/** The library saves no receipt, so `bill` reports a usage record as a difference. */
const BILLED = /5 tokens .* you have no receipt/;
const WAIT_MS = 300_000;

for (const previous of [RELEASE_0_5, RELEASE_0_4, RELEASE_0_3, RELEASE_0_2])
  // Only the previous release runs beside this one.
  for (const isSole of previous === RELEASE_0_5 ? [true, false] : [true])
    describeLong(
      `going back to ${previous.version} on ${isSole ? 'a sole host' : 'two hosts in turn'}`,
      function () {
        this.timeout(900_000).bail(true);
        const isOld = previous === RELEASE_0_3 || previous === RELEASE_0_2;
        let pilot: Pilot;
        const nodes: PilotNode[] = [];

        /** Stops the node, and runs a block of the guide on it with this release. */
        async function follow(lines: readonly string[], node: PilotNode, release: Release): Promise<void> {
          expect(await node.daemon!.stop()).to.equal(0);
          node.release = release;
          for (const line of lines.map((one) => one.replaceAll('paris', node.name))) {
            const words = line.replace(/^watershed /, '');
            if (words === line) execSync(line, { cwd: pilot.cwd });
            else if (!words.startsWith('node start')) await release.must(words, pilot);
            else await (node.daemon = release.start(words, pilot)).waitFor(READY);
          }
        }

        const type = async (line: string, node = nodes[0]): Promise<string> =>
          (await eventually(line, () => node.release.must(line, pilot.at(node)), WAIT_MS)).output;
        const podsAt = async (node = nodes[0]) => (await pilot.connect(node.release, node)).pods;

        async function write(number: number, text: string, replaces = false): Promise<void> {
          const pods = await podsAt();
          const policy = pods.signPolicy(number, 1, 'eu/fr', ENCRYPTED, 1);
          const context = replaces ? (await eventually('a read', () => pods.read(number))).vector : [];
          const key = `${number}-${text.slice(0, 9)}`;
          await eventually('a write', () => pods.write(policy, Buffer.from(text), context, key), WAIT_MS);
        }

        /** Waits until every host has a replica of the same size, and checks its text. Null means that no host has one. */
        async function expectPod(number: number, text: string | null, node = nodes[0]): Promise<void> {
          const pods = await podsAt(node);
          const check = async (): Promise<void> => {
            const sizes = (await pods.where(number)).filter((one) => !one.isSilent).map((one) => one.sizes);
            expect(sizes).to.deep.equal(nodes.map(() => (text === null ? [] : sizes[0])));
            if (text === null) return;
            const { versions } = await pods.read(number);
            expect(versions.map(({ bytes }) => Buffer.from(bytes).toString())).to.deep.equal([text]);
          };
          await eventually(`pod ${number}`, check, WAIT_MS);
        }

        async function decide(retries: number): Promise<void> {
          await type(`propose Retries-${retries} --set retries=${retries} --track emergency`);
          await type(`vote Retries-${retries} yes`);
          for (const node of nodes)
            await expectOutput(`decisions --node ${node.name}`, RegExp(`passed Retries-${retries}`), node);
        }

        async function expectOutput(line: string, pattern: RegExp, node: PilotNode): Promise<void> {
          const check = async (): Promise<void> => {
            const { output } = await node.release.run(line, pilot.at(node));
            // Each command takes CPU time from the nodes.
            if (!pattern.test(output)) await sleep(5_000);
            expect(output, output).to.match(pattern);
          };
          await eventually(line, check, WAIT_MS);
        }

        before(async () => {
          pilot = new Pilot();
          writeFileSync(join(pilot.cwd, 'passphrase.txt'), 'a river runs through it');
          for (const name of isSole ? ['paris'] : ['paris', 'lyon'])
            nodes.push(await pilot.init(previous, name, OPTIONS));
          await pilot.found(nodes[0], 'europe');
          if (!isSole) await pilot.admit(nodes[1], nodes[0]);
          await pilot.openAccount(previous, nodes[0]);
          await type('charter charter.json --validator paris');
          await type('charter charter.json --sign');
          for (const number of [UNTOUCHED, EDITED, DELETED]) await write(number, 'before');
          await expectPod(DELETED, 'before');
        });
        after(() => pilot.close());
        afterEach(function () {
          if (this.currentTest?.state === 'failed') pilot.printProblems();
        });

        it('accepts changes after the upgrade', async () => {
          for (const node of nodes) {
            await follow(isOld ? OLD_BACK_UP : BACK_UP, node, previous);
            await follow(UPGRADE, node, CURRENT);
            await expectPod(UNTOUCHED, 'before', node);
          }
          await write(EDITED, 'after', true);
          await write(ADDED, 'after');
          await write(LARGE, 'river'.repeat(1_000_000));
          const pods = await podsAt();
          await pods.setPolicy(pods.signPolicy(UNTOUCHED, 2, 'eu/fr', ENCRYPTED, 1));
          await eventually('the certificate', async () => (await pods.remove(DELETED)).isCertified);
          await type(`ledger pay ${pods.id} 1099EUR --reference later`);
          await (await pilot.connect(CURRENT, nodes[0])).ask({ model: MODEL, text: 'river' });
          await expectOutput('account', PAID, nodes[0]);
          await expectOutput('bill', BILLED, nodes[0]);
          await decide(5);
        });

        it(`keeps earlier encrypted pods, and ${isSole ? 'loses later changes' : 'the later changes'}`, async () => {
          for (const node of nodes) {
            await node.daemon!.stop();
            const refusal = await previous.run(`node start ${node.name}`, pilot);
            expect(refusal.output).to.contain('stored format');
            await follow(isOld ? OLD_GO_BACK : GO_BACK, node, previous);
            await expectPod(UNTOUCHED, 'before', node);
            await expectPod(EDITED, isSole ? 'before' : 'after', node);
            await expectPod(ADDED, isSole ? null : 'after', node);
            await expectPod(DELETED, isSole ? 'before' : null, node);
            const policies = (await (await podsAt(node)).pods()).map(({ policy }) => policy?.terms);
            expect(policies.find((terms) => terms?.number === UNTOUCHED)?.version).to.equal(isSole ? 1 : 2);
            await expectOutput(
              `decisions --node ${node.name}`,
              isSole ? /Nothing has been proposed/ : /passed Retries-5/,
              node,
            );
            await expectOutput('account', isSole ? /balance -?\d\./ : PAID, node);
            await expectOutput('bill', isSole ? /bill matches/ : BILLED, node);
          }
          await expectPod(LARGE, isSole ? null : 'river'.repeat(1_000_000));
        });

        it('writes, deletes and votes again', async () => {
          await write(EDITED, 'rewritten', true);
          await expectPod(EDITED, 'rewritten');
          await eventually(
            'the certificate',
            async () => (await (await podsAt()).remove(DELETED)).isCertified,
          );
          await decide(6);
        });
      },
    );
