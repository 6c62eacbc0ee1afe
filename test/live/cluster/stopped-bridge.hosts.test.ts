import { expect } from 'chai';
import { readIdentity } from '../../../live/base/identity.ts';
import { eventually, Hosts, must, peer, type Cluster } from '../hosts.ts';
import { embedWithKey } from '../support/embedding.ts';

const MODEL = 'lab/embed';

describe('bridges that are stopped right after an answer', function () {
  this.timeout(180_000);
  const hosts = new Hosts();
  after(() => hosts.close());

  const run = ({ hosts: [host] }: Cluster, ...words: string[]) =>
    eventually(words.join(' '), () => must(...words, ...host.gateway));
  const asOperator = (cluster: Cluster, ...words: string[]) =>
    run(cluster, ...words, '--key', cluster.keys[0]);

  it("keep the debt at both clusters, and the member's receipt", async () => {
    const door = await hosts.init('door', 'gateway,index,bridge');
    const gpu = await hosts.init('gpu', 'gateway,index,bridge,compute', '--model', `${MODEL}=built-in`);
    const town = await hosts.form('town', [door]);
    const lab = await hosts.form('lab', [gpu]);
    await peer(town, lab, '--import', MODEL, '--price', '10EUR');
    const ann = hosts.key('ann');
    await asOperator(town, 'ledger', 'tariff', '--fixed', '3EUR');
    await asOperator(town, 'ledger', 'subscribe', readIdentity(ann).id);
    const apiKey = (await run(town, 'key', 'create', 'laptop', '--region', 'eu', '--owner', ann)).out.trim();
    await eventually('the answer', async () => (await embedWithKey(door, apiKey, MODEL)) === 200);

    await Promise.all([door, gpu].map((host) => host.stop('SIGTERM')));
    await Promise.all([door, gpu].map((host) => host.start().until(true)));

    await run(town, 'receipts', '--fetch', '--owner', ann);
    const bill = (await run(town, 'bill', '--itemise', '--owner', ann)).out;
    const items = [...bill.matchAll(/UTC +(\d+) tokens/g)].map(([, tokens]) => Number(tokens));
    expect(items, bill).to.have.length(1);
    const micros = (items[0] * 10_000_000) / 1_000;
    const runningAt = async (cluster: Cluster) =>
      JSON.parse((await asOperator(cluster, 'ledger', 'settle', '--json')).out).debts[0]?.running;
    expect(await runningAt(town)).to.deep.equal({ givenMicros: 0, takenMicros: micros });
    expect(await runningAt(lab)).to.deep.equal({ givenMicros: micros, takenMicros: 0 });
  });
});
