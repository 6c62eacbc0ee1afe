import { expect } from 'chai';
import type { Grant } from '../../../live/ops/grant.ts';
import { LINK_MS, Sessions } from '../../../live/ops/sessions.ts';

describe('dashboard sessions', () => {
  const { now } = Date;
  const grantOf = (operator: string): Grant => ({
    text: '',
    operator,
    holder: '',
    untilMs: now() + 3_600_000,
  });
  let inOffice: Set<string>;
  let sessions: Sessions;
  const logIn = (operator: string) => sessions.redeem(sessions.invite(grantOf(operator)))!.secret;

  beforeEach(() => {
    inOffice = new Set(['ann', 'bo']);
    sessions = new Sessions(({ operator }) => inOffice.has(operator));
  });
  afterEach(() => (Date.now = now));

  it('accept a link once, and never confuse a link with a session', () => {
    const token = sessions.invite(grantOf('ann'));
    expect(sessions.find(token)).to.equal(null);
    const { secret } = sessions.redeem(token)!;
    expect(sessions.find(secret)?.operator).to.equal('ann');
    expect(sessions.redeem(token)).to.equal(null);
    expect(sessions.redeem(secret)).to.equal(null);
    expect(sessions.find('')).to.equal(null);
  });

  it('end a link after five minutes, and a session with its grant', () => {
    const token = sessions.invite(grantOf('ann'));
    const secret = logIn('ann');
    Date.now = () => now() + LINK_MS;
    expect(sessions.redeem(token)).to.equal(null);
    expect(sessions.find(secret)).not.to.equal(null);
    Date.now = () => now() + 3_600_000;
    expect(sessions.find(secret)).to.equal(null);
  });

  it('end when the operator is removed, and stay ended if the operator returns', () => {
    const bo = logIn('bo');
    const token = sessions.invite(grantOf('ann'));
    const ann = logIn('ann');
    inOffice.delete('ann');
    expect(sessions.newest?.operator).to.equal('bo');
    inOffice.add('ann');
    expect([sessions.find(ann), sessions.redeem(token)]).to.deep.equal([null, null]);
    expect(sessions.find(bo)).not.to.equal(null);
  });

  it("are limited for each operator, whose logins cannot displace another's", () => {
    const bo = logIn('bo');
    const first = logIn('ann');
    for (let i = 0; i < 100; i++) logIn('ann');
    expect(sessions.find(first)).to.equal(null);
    expect(sessions.end('ann')).to.equal(16);
    expect(sessions.find(bo)).not.to.equal(null);
  });
});
