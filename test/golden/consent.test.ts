import { expect } from 'chai';
import * as kinds from '../../core/schema/kinds.ts';
import {
  AGENT_USE,
  FIRST_LOCK,
  SECOND_LOCK,
  type ConsentRequest,
  type Proposal,
  type ConsentReply,
} from '../../core/schema/consent-documents.ts';
import { proposedHash } from '../../core/consent/consent-hashes.ts';
import type { Plan } from '../../core/schema/agent-plan.ts';
import { proposalHash } from '../../core/consent/agent-proposal.ts';
import type { PodConsented } from '../../core/schema/pod-records.ts';
import { signWithdrawal, signConsentReply } from '../../sim/people/consent/signed-consent.ts';
import { consentTo, planOf } from '../support/agent-plans.ts';
import { podCluster, PodOwner, propose, signPolicy } from '../support/pods.ts';
import { envelopeOf, Rig, SECOND_US } from '../support/rig.ts';
import { Transcript } from './transcript.ts';

const SENT = [kinds.POD_CONSENT, kinds.POD_CONSENTED, kinds.REFUSED];
const DONE = [
  ...SENT,
  kinds.AGENT,
  kinds.AGENT_STATE,
  kinds.STEP_RESULT,
  kinds.RUN,
  kinds.INFER,
  kinds.POD_READ,
  kinds.POD_FOUND,
];

describe('golden transcripts of consent', () => {
  it('R6.2-4: consent is proposed, understood, authorised, used, and withdrawn during a step', () => {
    const worker = { name: 'worker', cluster: 'europe', region: 'eu/fr', types: ['compute'], models: ['a'] };
    const rig = new Rig([...podCluster(['eu/fr', 'eu/fr', 'eu/fr']), worker]).start();
    rig.isInferring = false;
    const play = new Transcript(rig);
    const ann = new PodOwner(rig);
    const ben = new PodOwner(rig, 'ben');
    ann.write(signPolicy(rig.cast, ann.peer, 1, 1), 'diary');
    rig.advance(6 * SECOND_US);
    play.act('Ann has a diary in her pod; Ben has an agent that could use it', []);
    const asked = planOf(rig, 'ben');
    const steps = asked.plan.steps.map((step) => ({ ...step, pods: [{ owner: ann.peer, number: 1 }] }));
    const plan = { ...asked.plan, steps };
    const hash = proposalHash(rig.cast, plan);
    const wallUs = (): number => rig.nowUs + rig.wallOffsetUs;
    const proposal = (round: number, answer = ''): Proposal =>
      propose(rig.cast, ben.peer, [ann.podId()], { use: AGENT_USE, plan: hash, round, answer });
    const word = (of: Proposal, lock: 1 | 2, sent: number, detail = ''): ConsentReply =>
      signConsentReply(rig.cast, lock, ann.podId(), of, ann.peer, {
        decision: sent,
        detail,
        wallUs: wallUs(),
      });
    const request = (of: Proposal, words: Partial<ConsentRequest> = {}): ConsentRequest =>
      ({ proposal: of, understood: null, decided: null, ...words }) as ConsentRequest;
    const first = proposal(1);
    ben.consent({ matters: [request(first)] }, ann.peer);
    play.act('Ben says what the agent will do, why, and what it touches', SENT);
    ann.consent();
    ann.consent({ matters: [request(first, { understood: word(first, FIRST_LOCK, 1, 'Whose care?') })] });
    play.act('Ann reads it, and has a question', SENT);
    const second = proposal(2, 'That of our mother.');
    ben.consent({}, ann.peer);
    ben.consent({ matters: [request(second)] }, ann.peer);
    play.act('Ben answers it in a second round', SENT);
    const understood = word(second, FIRST_LOCK, 0);
    const decided = word(second, SECOND_LOCK, 0);
    ann.consent({ matters: [request(second, { understood, decided })] });
    const [known] = (ben.consent({}, ann.peer)!.body as PodConsented).consentLog.matters;
    play.act('Ann confirms that she understands, and authorises the agent', SENT);
    const permission = { ...known!, pattern: null };
    const permissions = [{ pod: ann.podId(), permission }];
    const begun = { ...asked, plan, consent: consentTo(rig, 'ben', hash), permissions } as unknown as Plan;
    const id = { origin: ben.peer, n: 1 };
    rig.wire.push(envelopeOf(kinds.AGENT, ben.peer, rig.peer('front'), begun, id));
    const rest = (): void => {
      rig.pump();
      rig.advance(SECOND_US / 10);
    };
    rest();
    play.act('The agent starts, and its first step reads the diary', DONE);
    const target = proposedHash(rig.cast, second.terms);
    const n = ann.send(kinds.POD_CONSENT, {
      owner: ann.peer,
      number: 1,
      taken: [],
      submitted: {
        matters: [],
        patterns: [],
        all: null,
        withdrawals: [signWithdrawal(rig.cast, ann.peer, ann.podId(), target, wallUs())],
      },
    });
    rest();
    play.act('Ann withdraws consent during the step', DONE);
    rig.infer('worker');
    rest();
    play.act('The next step is denied access, and the agent ends', DONE);
    rig.advance(6 * SECOND_US);
    expect(ann.answerTo(n)?.kind).to.equal(kinds.POD_CONSENTED);
    ann.consent();
    play.act('The withdrawal is confirmed, and Ann sees one recorded access', SENT);
    play.compare('a-consent-withdrawn-in-mid-work');
  });
});
