import { expect } from 'chai';
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { trustCertificates } from '../../live/base/http-client.ts';
import { readIdentity } from '../../live/base/identity.ts';
import { GatewayCalls } from '../../live/client/gateway-calls.ts';
import { Pilot, type PilotNode } from '../compat/pilot.ts';
import { CURRENT, Release } from '../compat/release.ts';
import { extendCheckout } from '../docs/extended-checkout.ts';
import { eventually } from '../live/hosts.ts';

describe("the extension guide's request and reply, in a live cluster", function () {
  this.timeout(600_000);
  let copy: string;
  let pilot: Pilot;
  let front: PilotNode;
  let back: PilotNode;

  before(async () => {
    pilot = new Pilot();
    ({ copy } = extendCheckout('Example: a request and its reply'));
    execFileSync('npm', ['run', '-s', 'build'], { cwd: copy, stdio: 'inherit' });
    const extended = new (class extends Release {
      protected override get root(): string {
        return copy;
      }
    })(CURRENT.version, null);
    front = await pilot.init(extended, 'front', '--region eu/fr --roles gateway,index');
    back = await pilot.init(extended, 'back', '--region eu/fr --roles index');
    await pilot.found(front, 'europe');
    await pilot.admit(back, front);
    trustCertificates(pilot.certificateOf(front), front.url);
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
});
