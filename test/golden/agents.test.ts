import { expect } from 'chai';
import * as kinds from '../../core/schema/kinds.ts';
import { planOf } from '../support/agent-plans.ts';
import { envelopeOf, Rig, SECOND_US } from '../support/rig.ts';
import { Transcript } from './transcript.ts';

const REPORTED = [
  kinds.AGENT,
  kinds.AGENT_STATE,
  kinds.AGENT_STOP,
  kinds.AGENTS,
  kinds.AGENTS_FOUND,
  kinds.STEP_RESULT,
  kinds.FIND,
  kinds.FOUND,
  kinds.RUN,
  kinds.ANSWER,
  kinds.INFER,
  kinds.CANCEL,
  kinds.REFUSED,
];

describe('golden transcripts of agents', () => {
  it('R4-6: an agent that is stopped during a step discards the output', () => {
    const rig = new Rig().start();
    rig.isInferring = false;
    const play = new Transcript(rig);
    play.act('An idle cluster', []);
    const say = (kind: number, body: unknown, attempt: number): void => {
      const id = { origin: rig.peer('ann'), n: 1, attempt };
      rig.wire.push(envelopeOf(kind, rig.peer('ann'), rig.peer('front'), body, id));
      rig.pump();
    };
    const infer = (name: string): void => {
      rig.infer(name);
      rig.pump();
    };
    say(kinds.AGENT, planOf(rig, 'ann', {}, false), 0);
    play.act('Ann has not given consent', REPORTED);
    const plan = planOf(rig, 'ann');
    rig.wire.push(
      envelopeOf(kinds.AGENT, rig.peer('ann'), rig.peer('front'), plan, { origin: rig.peer('ann'), n: 2 }),
    );
    rig.pump();
    play.act('Ann authorises the agent, which is stored before the reply', [...REPORTED, kinds.STORE]);
    const host = [...rig.stations.values()].find(({ node }) => node.agents !== null)!;
    infer(host.name);
    play.act('The first step ends, and the second receives its output', [...REPORTED, kinds.STORE]);
    const id = { origin: rig.peer('ann'), n: 2, attempt: 1 };
    const tell = (kind: number, body: unknown): void => {
      rig.wire.push(envelopeOf(kind, rig.peer('ann'), rig.peer('front'), body, id));
      rig.pump();
    };
    tell(kinds.AGENTS, {});
    play.act('Ann lists her agents', REPORTED);
    tell(kinds.AGENT_STOP, { host: host.node.self, isRevoked: false });
    play.act('Ann stops the agent', [...REPORTED, kinds.STORE]);
    infer(host.name);
    rig.advance(5 * SECOND_US);
    play.act('The output of the running step is discarded, and no step begins', REPORTED);
    expect(host.inferring).to.deep.equal([]);
    play.compare('an-agent-stopped-in-mid-work');
  });
});
