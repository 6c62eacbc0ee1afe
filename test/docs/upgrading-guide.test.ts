/** Runs the commands of docs/guides/upgrading.md on earlier releases, and checks what going back keeps and loses. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { IN_THE_EU, Pilot, type PilotNode } from '../compat/pilot.ts';
import {
  CURRENT,
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
} from '../compat/release.ts';
import { BACK_UP, followGuide, GO_BACK, OLD_BACK_UP, OLD_GO_BACK, UPGRADE } from '../compat/upgrade-guide.ts';
import { eventually } from '../live/hosts.ts';
import { describeLong } from '../support/long.ts';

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

for (const previous of [RELEASE_0_6, RELEASE_0_5, RELEASE_0_4, RELEASE_0_3, RELEASE_0_2])
  describeLong(`going back to ${previous.version} on a sole host`, function () {
    this.timeout(900_000).bail(true);
    const isOld = previous === RELEASE_0_3 || previous === RELEASE_0_2;
    let pilot: Pilot;
    let host: PilotNode;

    const type = async (line: string, node = host): Promise<string> =>
      (await eventually(line, () => node.release.must(line, pilot.at(node)), WAIT_MS)).output;
    const podsAt = async (node = host) => (await pilot.connect(node.release, node)).pods;

    async function write(number: number, text: string, replaces = false): Promise<void> {
      const pods = await podsAt();
      const policy = pods.signPolicy(number, 1, 'eu/fr', ENCRYPTED, 1);
      const context = replaces ? (await eventually('a read', () => pods.read(number))).vector : [];
      const key = `${number}-${text.slice(0, 9)}`;
      await eventually('a write', () => pods.write(policy, Buffer.from(text), context, key), WAIT_MS);
    }

    /** Checks a pod's text. Null means that the host has no replica. */
    async function expectPod(number: number, text: string | null, node = host): Promise<void> {
      const pods = await podsAt(node);
      const check = async (): Promise<void> => {
        const sizes = (await pods.where(number)).filter((one) => !one.isSilent).map((one) => one.sizes);
        expect(sizes).to.deep.equal([text === null ? [] : sizes[0]]);
        if (text === null) return;
        const { versions } = await pods.read(number);
        expect(versions.map(({ bytes }) => Buffer.from(bytes).toString())).to.deep.equal([text]);
      };
      await eventually(`pod ${number}`, check, WAIT_MS);
    }

    async function decide(retries: number): Promise<void> {
      await type(`propose Retries-${retries} --set retries=${retries} --track emergency`);
      await type(`vote Retries-${retries} yes`);
      await expectOutput('decisions', RegExp(`passed Retries-${retries}`), host);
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
      host = await pilot.init(previous, 'paris', OPTIONS);
      await pilot.found(host, 'europe');
      await pilot.openAccount(previous, host);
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
      await followGuide(pilot, isOld ? OLD_BACK_UP : BACK_UP, host, previous);
      await followGuide(pilot, UPGRADE, host, CURRENT);
      await expectPod(UNTOUCHED, 'before', host);
      await write(EDITED, 'after', true);
      await write(ADDED, 'after');
      await write(LARGE, 'river'.repeat(1_000_000));
      const pods = await podsAt();
      await pods.setPolicy(pods.signPolicy(UNTOUCHED, 2, 'eu/fr', ENCRYPTED, 1));
      await eventually('the certificate', async () => (await pods.remove(DELETED)).isCertified);
      await type(`ledger pay ${pods.id} 1099EUR --reference later`);
      await (await pilot.connect(CURRENT, host)).ask({ model: MODEL, text: 'river' });
      await expectOutput('account', PAID, host);
      await expectOutput('bill', BILLED, host);
      await decide(5);
    });

    it(`keeps earlier encrypted pods, and loses later changes`, async () => {
      await host.daemon!.stop();
      const refusal = await previous.run(`node start ${host.name}`, pilot);
      expect(refusal.output).to.contain('stored format');
      await followGuide(pilot, isOld ? OLD_GO_BACK : GO_BACK, host, previous);
      await expectPod(UNTOUCHED, 'before', host);
      await expectPod(EDITED, 'before', host);
      await expectPod(ADDED, null, host);
      await expectPod(DELETED, 'before', host);
      const policies = (await (await podsAt(host)).pods()).map(({ policy }) => policy?.terms);
      expect(policies.find((terms) => terms?.number === UNTOUCHED)?.version).to.equal(1);
      await expectOutput(`decisions --node ${host.name}`, /Nothing has been proposed/, host);
      await expectOutput('account', /balance -?\d\./, host);
      await expectOutput('bill', /bill matches/, host);
      await expectPod(LARGE, null);
    });

    it('writes, deletes and votes again', async () => {
      await write(EDITED, 'rewritten', true);
      await expectPod(EDITED, 'rewritten');
      await eventually('the certificate', async () => (await (await podsAt()).remove(DELETED)).isCertified);
      await decide(6);
    });
  });
