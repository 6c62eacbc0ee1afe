import { expect } from 'chai';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { NOT_READY } from '../../../core/schema/outcomes.ts';
import { codeOf } from '../../../core/wording/reason.ts';
import { planOf } from '../../support/agent-plans.ts';
import { envelopeOf, SECOND_US, Rig } from '../../support/rig.ts';
import { startMetered } from '../economy/metered-rig.ts';

const STALL_US = 6 * SECOND_US;

/** Holds back the replies of a node's disk, until the returned function is called. */
function stallDisk(rig: Rig, name: string): () => void {
  const held: Envelope[] = [];
  rig.drops = (one) => one.kind === kinds.STORED && one.to === rig.peer(name) && held.push(one) > 0;
  return () => {
    rig.drops = () => false;
    for (const envelope of held) rig.deliver(envelope);
    rig.pump();
  };
}

function outcomeOf(reply: Envelope | undefined) {
  return reply?.kind === kinds.REFUSED ? [reply.body.code, codeOf(reply.body.detail)] : reply?.kind;
}

describe('R3-9: a node with a stalled disk', () => {
  it('R3-9: refuses billed requests as a gateway, until the disk responds', () => {
    const rig = startMetered();
    const ask = (n: number) => {
      rig.ask('ann', 'front', n, { notAfterWallUs: rig.wallOffsetUs + 40 * SECOND_US });
      rig.pump();
      return outcomeOf(rig.outcomes('ann', n)[0]);
    };
    const resume = stallDisk(rig, 'front');
    ask(1);
    rig.advance(STALL_US);
    expect(ask(2)).to.deep.equal([NOT_READY, 'disk-stalled']);
    resume();
    expect([outcomeOf(rig.outcomes('ann', 1)[0]), ask(3)]).to.deep.equal([kinds.ANSWER, kinds.ANSWER]);
  });

  it('refuses new agents, but still runs models', () => {
    const rig = new Rig().start();
    const host = rig.peer('compute-1');
    rig.crash('compute-2');
    stallDisk(rig, 'compute-1');
    const begin = (n: number): void => {
      const id = { origin: rig.peer('ann'), n, attempt: 1 };
      rig.deliver(envelopeOf(kinds.AGENT, rig.peer('front'), host, planOf(rig, 'ann'), id));
      rig.pump();
    };
    begin(1);
    rig.advance(STALL_US);
    begin(2);
    const reply = rig.sent.find(({ kind, from, n }) => kind === kinds.REFUSED && from === host && n === 2);
    expect(outcomeOf(reply)).to.deep.equal([NOT_READY, 'disk-stalled']);
    rig.ask('ann', 'front', 3);
    rig.advance(STALL_US);
    expect(rig.outcomes('ann', 3)[0].body).to.include({ servedBy: host });
  });
});
