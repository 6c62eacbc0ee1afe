/**
 * Calls the routes of the policy table from inside the pilot's network, and fails if one responds otherwise than
 * expected. The argument is a `RouteCheck` in JSON.
 */
import { expect } from 'chai';
import { ephemeralIdentity, readIdentity } from '../../../live/base/identity.ts';
import { ROUTES } from '../../../live/http/access/route-policy.ts';
import { nameOf, routeCalls, type Target } from '../../live/support/route-calls.ts';

export interface RouteCheck {
  readonly targets: Target[];
  /** The key folders of an operator and a node. */
  readonly operator: string;
  readonly node: string;
  readonly areRemoved: boolean;
}

const check: RouteCheck = JSON.parse(process.argv[2]!);
const operator = readIdentity(check.operator);
const node = readIdentity(check.node);
for (const target of check.targets) {
  const { call, expectRefused, close } = routeCalls(() => target);
  if (check.areRemoved) {
    await expectRefused({}, 401);
    for (const identity of [ephemeralIdentity(), operator, node])
      for (const caller of [{ signer: identity }, { tlsKey: identity }]) await expectRefused(caller, 403);
    for (const rule of ROUTES.filter(({ allow }) => allow === 'public')) {
      const { status, text } = await call(nameOf(rule), {});
      if (rule.path.startsWith('/member')) {
        expect(status).to.equal(404);
        expect(text).to.match(/member page (is off|has no such file)|not a gateway/);
      } else if (rule.path === '/' && status === 302) expect(text).to.contain('/member/');
      else if (rule.checks === undefined) expect(status, nameOf(rule)).to.equal(200);
      else expect(status, nameOf(rule)).to.be.within(400, 499);
    }
  } else {
    for (const caller of [{ signer: operator }, { tlsKey: node }])
      expect((await call('GET /v1/decisions', caller)).status).to.equal(200);
  }
  close();
}
