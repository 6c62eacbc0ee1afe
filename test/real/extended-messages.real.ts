import { expect } from 'chai';
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { trustCertificates } from '../../live/base/http-client.ts';
import { readIdentity } from '../../live/base/identity.ts';
import { GatewayCalls, type GatewayRefused } from '../../live/client/gateway-calls.ts';
import { Pilot, type PilotNode } from '../compat/pilot.ts';
import { CURRENT, Release, RELEASE_0_5 } from '../compat/release.ts';
import { extendCheckout } from '../docs/extended-checkout.ts';
import { eventually } from '../live/hosts.ts';

const MODEL = 'watershed/hashed-ngrams-v1';

describe("the extension guide's request and reply, in a cluster with a 0.5.0 node", function () {
  this.timeout(600_000);
  let copy: string;
  let pilot: Pilot;
  let front: PilotNode;
  let back: PilotNode;
  let old: PilotNode;

  before(async () => {
    pilot = new Pilot();
    ({ copy } = extendCheckout('Example: a request and its reply'));
    execFileSync('npm', ['run', '-s', 'build'], { cwd: copy, stdio: 'inherit' });
    const extended = new (class extends Release {
      protected override get root(): string {
        return copy;
      }
    })(CURRENT.version, null);
    front = await pilot.init(
      extended,
      'front',
      `--region eu/fr --roles gateway,index --model ${MODEL}=remote`,
    );
    back = await pilot.init(extended, 'back', '--region eu/fr --roles index');
    old = await pilot.init(
      RELEASE_0_5,
      'old',
      `--region eu/fr --roles gateway,compute --model ${MODEL}=built-in`,
    );
    await pilot.found(front, 'europe');
    for (const node of [back, old]) await pilot.admit(node, front);
    for (const node of [front, old]) trustCertificates(pilot.certificateOf(node), node.url);
  });

  after(async () => {
    await pilot.close();
    rmSync(copy, { recursive: true, force: true });
  });

  const idOf = ({ name }: PilotNode) => readIdentity(join(pilot.cwd, name)).id;

  async function call({ url }: PilotNode, path: string, json?: object): Promise<string> {
    const calls = new GatewayCalls(readIdentity(join(pilot.cwd, 'operator')), [url]);
    const post = json && {
      body: Buffer.from(JSON.stringify(json)),
      headers: { 'content-type': 'application/json' },
    };
    return Buffer.from(
      await calls.ask({ method: json ? 'POST' : 'GET', path, patienceMs: 6_000, ...post }),
    ).toString();
  }

  const readClock = (node: PilotNode) => call(front, '/v1/messages/REQUEST/clock', { member: idOf(node) });

  it('travel between the nodes that have the feature', async () => {
    const startMs = Date.now();
    await eventually('the reply', async () => {
      const { member, wallUs } = JSON.parse(await readClock(back));
      expect(member).to.equal(idOf(back));
      expect(wallUs / 1_000).to.be.within(startMs - 1_000, Date.now() + 1_000);
    });
  });

  it('are withheld from the 0.5.0 node, which keeps serving', async () => {
    await eventually('a withheld request', async () => {
      expect(await readClock(old).catch(({ code }: GatewayRefused) => code)).to.equal('UNKNOWN_OUTCOME');
      expect(await call(front, '/metrics')).to.match(/reason="unsupported by peer".* [1-9]/);
    });
    expect(await call(old, '/metrics'))
      .to.include('watershed_')
      .and.not.include('unknown-type');

    await pilot.openAccount(CURRENT, front);
    const client = await pilot.connect(CURRENT, front);
    await eventually('an answer from the only compute node', async () => {
      expect(await client.ask({ model: MODEL, text: 'river' })).to.have.property('receipt');
    });
  });
});
