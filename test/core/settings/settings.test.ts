import { expect } from 'chai';
import { REFUSAL_MALFORMED, REFUSAL_UNADMITTED } from '../../../core/base/refusals.ts';
import { SET, SETTINGS } from '../../../core/settings/settings.ts';
import { envelopeOf, Rig } from '../../support/rig.ts';

const OPERATOR = 'operator 1 of france';

describe('settings', () => {
  let rig: Rig;
  let n = 0;
  beforeEach(() => (rig = new Rig().start()));

  function set(name: string, value: number | null, from = OPERATOR): void {
    rig.deliver(
      envelopeOf(SET, rig.peer(from), rig.peer('front'), { wanted: [{ name, value }] }, { n: ++n }),
    );
    rig.pump();
  }
  const retries = (): number => rig.node('front').config.parameters.retries;
  const reported = (): unknown => rig.mail.findLast(({ kind }) => kind === SETTINGS)?.body;

  it('R8.2-3: a parameter set by the node’s operator applies immediately and survives a crash', () => {
    set('retries', 7);
    expect([retries(), reported()]).to.deep.equal([7, { changed: [{ name: 'retries', value: 7 }] }]);
    rig.crash('front');
    rig.boot('front');
    expect(retries(), 'before the disk is loaded').to.equal(rig.node('front').given.parameters.retries);
    rig.pump();
    expect(retries()).to.equal(7);
  });

  it('R8.2-3: resetting a parameter restores the configured value and deletes the override', () => {
    const usual = retries();
    set('retries', 7);
    set('retries', null);
    expect([retries(), reported()]).to.deep.equal([usual, { changed: [] }]);
    expect(rig.node('front').features.settings).to.equal(null);
    expect([...rig.station('front').disk.keys()].filter((key) => key.startsWith('settings/'))).to.deep.equal(
      [],
    );
  });

  it('R8.2-3: other senders, out-of-range values and unknown names are refused', () => {
    const refusals = [...rig.node('front').refusals];
    const counted = (why: number): number => rig.node('front').refusals[why]! - refusals[why]!;
    set('retries', 7, 'ann');
    set('retries', 1_000_000);
    set('toString', 1);
    expect([counted(REFUSAL_UNADMITTED), counted(REFUSAL_MALFORMED)]).to.deep.equal([1, 2]);
    expect(retries()).to.equal(rig.node('front').given.parameters.retries);
  });
});
