import { expect } from 'chai';
import { ACCELERATOR } from '../../../core/kernel/peers.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import {
  AGENT_USE,
  COMPUTE_USE,
  EMPTY_CONSENT_LOG,
  READING_USE,
  type Permission,
  type Proposed,
} from '../../../core/schema/consent-documents.ts';
import { proposedHash } from '../../../core/consent/consent-hashes.ts';
import {
  AGENT_DONE,
  AGENT_REVOKED,
  type AgentState,
  type Plan,
  type StepResult,
} from '../../../core/schema/agent-plan.ts';
import { proposalHash } from '../../../core/consent/agent-proposal.ts';
import type { PodConsented } from '../../../core/schema/pod-records.ts';
import { CONSENT_REQUIRED, NO_ELIGIBLE_NODE, NOT_READY, OK } from '../../../core/schema/outcomes.ts';
import type { RequestSpec } from '../../../core/schema/request-spec.ts';
import { permit, signWithdrawal } from '../../../sim/people/consent/signed-consent.ts';
import { consentTo, planOf } from '../../support/agent-plans.ts';
import { podCluster, PodOwner, propose, signPolicy } from '../../support/pods.ts';
import { envelopeOf, Rig, SECOND_US } from '../../support/rig.ts';
import { Call, jobCancelsOf } from '../../support/streaming-rig.ts';
import { inEnglish } from '../../support/reasons.ts';

/** Starts a cluster with a compute node and two pods of Ann's. Ben uses them directly or through an agent. */
function stage(slots = 1, region = 'eu/fr', hosts = podCluster(['eu/fr', 'eu/fr', 'eu/fr'])) {
  const worker = {
    name: 'worker',
    cluster: 'europe',
    region,
    types: ['compute'],
    models: ['a'],
    slots,
  };
  const rig = new Rig([...hosts, worker]).start();
  rig.isInferring = false;
  const ann = new PodOwner(rig);
  const ben = new PodOwner(rig, 'ben');
  for (const number of [1, 2]) ann.write(signPolicy(rig.cast, ann.peer, number, 1), `diary ${number}`);
  rig.advance(6 * SECOND_US);
  const wallUs = (): number => rig.nowUs + rig.wallOffsetUs;
  const pods = [ann.podId(1), ann.podId(2)];
  const allow = (number: number, changes: Partial<Proposed>): Permission =>
    permit(rig.cast, ann.peer, ann.podId(number), propose(rig.cast, ben.peer, pods, changes), wallUs());
  const rest = (): void => {
    rig.pump();
    // A new pod client waits until it has discovered the pod hosts.
    rig.advance(SECOND_US / 10);
  };
  const inferred = (): readonly Envelope[] => rig.sent.filter(({ kind }) => kind === kinds.INFER);
  const contextsOf = ({ body }: Envelope): string[] => (body as kinds.Infer).contexts.map(({ hash }) => hash);
  const infer = (): void => {
    rig.infer('worker');
    rest();
  };
  return { rig, ann, ben, wallUs, pods, allow, inferred, contextsOf, infer, rest };
}

type Stage = ReturnType<typeof stage>;

/**
 * Starts Ben's three-step agent, which reads both pods in each step. `allows` returns Ann's permission for a
 * pod.
 */
function beginAgent(
  { rig, ann, ben, pods, allow, rest }: Stage,
  n: number,
  allows: (number: number, use: Pick<Proposed, 'use' | 'plan'>) => Permission | null = allow,
): { plan: Plan; hash: string } {
  const asked = planOf(rig, 'ben');
  const both = [1, 2].map((number) => ({ owner: ann.peer, number }));
  const steps = asked.plan.steps.map((step) => ({ ...step, pods: both }));
  const plan = { ...asked.plan, steps };
  const hash = proposalHash(rig.cast, plan);
  const permissions = [1, 2]
    .map((number) => ({ pod: pods[number - 1]!, permission: allows(number, { use: AGENT_USE, plan: hash }) }))
    .filter(({ permission }) => permission !== null);
  const body = { ...asked, plan, consent: consentTo(rig, 'ben', hash), permissions } as Plan;
  rig.wire.push(envelopeOf(kinds.AGENT, ben.peer, rig.peer('front'), body, { origin: ben.peer, n }));
  rest();
  return { plan: body, hash };
}

function stateOf({ rig, ben }: Stage, n: number): AgentState | undefined {
  const sent = rig.mail.findLast(
    ({ kind, to, n: of }) => kind === kinds.AGENT_STATE && to === ben.peer && of === n,
  );
  return sent?.body as AgentState | undefined;
}

describe('pod data as model context', () => {
  it('R4-6, R6.2-4: each agent step fetches its pods and leaves a receipt', () => {
    const play = stage();
    const { rig, ann, ben, inferred, contextsOf, infer } = play;
    const { plan, hash } = beginAgent(play, 1);
    for (let step = 0; step < 3; step++) {
      expect(inferred().map(contextsOf)).to.deep.equal(Array(step + 1).fill(['diary 1', 'diary 2']));
      infer();
    }
    expect(stateOf(play, 1)).to.include({ state: AGENT_DONE, step: 3 });
    rig.advance(2 * SECOND_US);
    const { receipts } = ann.consent()!.body as PodConsented;
    expect(receipts).to.have.length(3);
    for (const receipt of receipts)
      expect(receipt).to.include({
        reader: ben.peer,
        asker: rig.peer('worker'),
        use: AGENT_USE,
        purpose: 'care',
      });
    const asked = rig.sent.filter(({ kind, to }) => kind === kinds.POD_READ && to !== rig.peer('worker'));
    expect(asked.every(({ body }) => (body as { plan: string }).plan === hash)).to.equal(true);
    const used = plan.permissions.map(({ permission }, i) => {
      const proposal = proposedHash(rig.cast, permission.proposal.terms);
      return { owner: ann.peer, number: i + 1, proposal };
    });
    const reported = rig.mail.filter(({ kind, to }) => kind === kinds.STEP_RESULT && to === ben.peer);
    expect(
      reported.map(({ body }) => (body as StepResult).used),
      'step results list the pods used',
    ).to.deep.equal(Array(3).fill(used));
    for (const receipt of receipts) expect(receipt.proposal).to.equal(used[0]!.proposal);
  });

  it('R6.2-4: the gateway refuses an agent without forwarding it if any pod lacks consent', () => {
    const play = stage();
    beginAgent(play, 1, (number, use) => (number === 2 ? null : play.allow(number, use)));
    const refused = play.rig.mail.find(({ kind, n }) => kind === kinds.REFUSED && n === 1)!;
    expect((refused.body as kinds.Refused).code).to.equal(CONSENT_REQUIRED);
    expect(
      play.rig.sent.filter(({ kind, from }) => kind === kinds.AGENT && from === play.rig.peer('front')),
    ).to.deep.equal([]);
  });

  it('R4-6, R6.2-4: an agent does not start if the consent for any of its pods is invalid', () => {
    const play = stage();
    const { rig, allow } = play;
    const refusals: kinds.Refused[] = [];
    const begin = (n: number, change: (permission: Permission) => Permission): void => {
      beginAgent(play, n, (number, use) => (number === 1 ? allow(1, use) : change(allow(2, use))));
      const refused = rig.mail.find((envelope) => envelope.kind === kinds.REFUSED && envelope.n === n);
      refusals.push(refused!.body as kinds.Refused);
    };
    // Three cases: a forged authorisation, no confirmation of understanding, and consent for another region.
    begin(1, (own) => ({ ...own, decided: { ...own.decided!, signature: own.understood!.signature } }));
    begin(2, (own) => ({ ...own, understood: null }));
    beginAgent(play, 3, (number, use) => allow(number, { ...use, regions: ['eu/de'] }));
    refusals.push(rig.mail.find(({ kind, n }) => kind === kinds.REFUSED && n === 3)!.body as kinds.Refused);
    const reported = refusals.map(({ code, detail }) => [code, detail]);
    expect(inEnglish(reported)).to.deep.equal([
      [
        CONSENT_REQUIRED,
        'the second consent check (authorisation) failed: the owner has not authorised this use',
      ],
      [
        CONSENT_REQUIRED,
        'the first consent check (understanding) failed: the owner has not confirmed understanding the proposal',
      ],
      [NO_ELIGIBLE_NODE, refusals[2]!.detail],
    ]);
    expect(refusals[2]!.rejected.map(({ peer }) => peer)).to.deep.equal([rig.peer('worker')]);
    expect(play.inferred()).to.deep.equal([]);
    expect(stateOf(play, 1) ?? stateOf(play, 2) ?? stateOf(play, 3)).to.equal(undefined);
    const asked = rig.sent.filter(({ kind }) => kind === kinds.POD_READ);
    expect(asked, 'no pod is read').to.deep.equal([]);
  });

  it('R6.2-4: when the owner of a pod withdraws, a running step is stopped within a second', () => {
    const play = stage();
    const { rig, ann, wallUs, inferred, infer } = play;
    const { plan } = beginAgent(play, 1);
    const target = proposedHash(rig.cast, plan.permissions[0]!.permission.proposal.terms);
    const withdrawal = signWithdrawal(rig.cast, ann.peer, ann.podId(2), target, wallUs());
    const withdrawnUs = rig.nowUs;
    ann.consent({ withdrawals: [withdrawal] }, ann.peer, { number: 2 }, 0);
    rig.advance(withdrawnUs + SECOND_US - rig.nowUs);
    expect([inferred().length, jobCancelsOf(rig).length, rig.nowUs - withdrawnUs]).to.deep.equal([
      1,
      1,
      SECOND_US,
    ]);
    infer();
    rig.advance(2 * SECOND_US);
    expect(inEnglish(stateOf(play, 1))).to.include({
      state: AGENT_REVOKED,
      code: CONSENT_REQUIRED,
      detail: 'the second consent check (authorisation) failed: the owner has withdrawn consent',
      step: 0,
    });
    expect(inferred()).to.have.length(1);
  });

  /** Ann streams an answer about a pod of her own, and has received pieces for twenty seconds. */
  function streamPod({ rig, ann, wallUs, pods, rest }: Stage): Call {
    const proposal = propose(rig.cast, ann.peer, pods, { use: COMPUTE_USE, plan: 'a' });
    const permission = permit(rig.cast, ann.peer, ann.podId(1), proposal, wallUs());
    const call = new Call(
      rig,
      { pods: [{ owner: ann.peer, number: 1, plan: 'a', permission }] } as RequestSpec,
      99,
    );
    rest();
    call.emit(20, SECOND_US);
    expect([call.indexes.length, call.outcomes]).to.deep.equal([20, []]);
    return call;
  }

  it('R5.3-5, R6.2-4: withdrawing consent stops a stream, whose checks leave no receipts', () => {
    const play = stage();
    const { rig, ann, wallUs } = play;
    const call = streamPod(play);
    ann.consent({ all: signWithdrawal(rig.cast, ann.peer, ann.podId(), '', wallUs()) });
    rig.advance(SECOND_US);
    call.emit();
    call.finish();
    expect([call.indexes.length, call.outcomes, jobCancelsOf(rig).length]).to.deep.equal([
      20,
      ['CONSENT_REQUIRED'],
      1,
    ]);
    expect((ann.consent()!.body as PodConsented).receipts).to.have.length(1);
  });

  it('R5.3-5, R6.2-2: deleting a pod stops a stream that was given it', () => {
    const play = stage();
    const call = streamPod(play);
    play.ann.say(kinds.POD_DELETE, { deletion: play.ann.deletion(), knownHosts: [] });
    expect([call.detail, jobCancelsOf(play.rig).length]).to.deep.equal([
      'the stream broke: the pod has been deleted',
      1,
    ]);
  });

  it('R5.3-5, R6.2-4: a stream sends nothing without a lease, and stops if the lease does not return', () => {
    const play = stage();
    const call = streamPod(play);
    play.rig.drops = ({ kind }) => kind === kinds.POD_CHECK;
    call.emit(30, SECOND_US);
    expect(call.indexes.length).to.be.within(24, 25);
    expect(call.outcomes).to.deep.equal([]);
    call.emit(15, SECOND_US);
    expect([call.outcomes, jobCancelsOf(play.rig).length]).to.deep.equal([['UNKNOWN_OUTCOME'], 1]);
  });

  it('R6.2-4: a queued job rechecks consent after the lease expires, and is refused after a withdrawal', () => {
    const play = stage();
    const { rig, ann, ben, allow, wallUs, inferred, contextsOf, infer, rest } = play;
    const permission = allow(1, { use: COMPUTE_USE, plan: 'a' });
    const pod = { owner: ann.peer, number: 1, plan: 'a', permission } as RequestSpec['pods'][number];
    // The first job gets the pod and occupies the slot, so the second must wait.
    rig.ask('ben', 'front', 1, { pods: [pod] });
    rest();
    expect(inferred().map(contextsOf)).to.deep.equal([['diary 1']]);
    rig.ask('ben', 'front', 2, { pods: [pod] });
    rig.pump();
    rig.advance(6 * SECOND_US);
    ann.consent({ all: signWithdrawal(rig.cast, ann.peer, ann.podId(), '', wallUs()) });
    infer();
    rig.advance(SECOND_US);
    expect(inferred(), 'no use after it was withdrawn').to.have.length(1);
    const refused = rig.outcomes('ben', 2)[0]!;
    expect((refused.body as kinds.Refused).code).to.equal(CONSENT_REQUIRED);
    expect(ben.peer).to.equal(refused.to);
  });

  it('R6.2-4: a withdrawal is confirmed only once previously fetched data can no longer be used', () => {
    const play = stage();
    const { rig, ann, allow, wallUs, inferred, infer, rest } = play;
    const permission = allow(1, { use: COMPUTE_USE, plan: 'a' });
    const pod = { owner: ann.peer, number: 1, plan: 'a', permission } as RequestSpec['pods'][number];
    // Both jobs fetch the pod, but only one runs at a time.
    for (const n of [1, 2]) rig.ask('ben', 'front', n, { pods: [pod] });
    rest();
    const reported = {
      ...EMPTY_CONSENT_LOG,
      all: signWithdrawal(rig.cast, ann.peer, ann.podId(), '', wallUs()),
    };
    const n = ann.send(kinds.POD_CONSENT, { owner: ann.peer, number: 1, submitted: reported, taken: [] });
    rig.pump();
    rig.advance(SECOND_US);
    expect(ann.answerTo(n), 'the second job could still start').to.equal(null);
    rig.advance(5 * SECOND_US);
    expect(ann.answerTo(n)?.kind).to.equal(kinds.POD_CONSENTED);
    infer();
    rig.advance(SECOND_US);
    expect(inferred()).to.have.length(1);
    expect((rig.outcomes('ben', 2)[0]!.body as kinds.Refused).code).to.equal(CONSENT_REQUIRED);
  });

  it('R6.2-4: a pod is fetched again if the host’s lease expires before the job starts', () => {
    const play = stage(2);
    const { rig, ann, allow, inferred } = play;
    const pods = [1, 2].map((number) => {
      const permission = allow(number, { use: COMPUTE_USE, plan: 'a' });
      return { owner: ann.peer, number, plan: 'a', permission } as RequestSpec['pods'][number];
    });
    // Delay the read of the second pod.
    const isSecond = ({ kind, body }: Envelope): boolean => kind === kinds.POD_READ && body.number === 2;
    const worker = rig.peer('worker');
    rig.drops = (envelope) => isSecond(envelope) && envelope.to !== worker;
    rig.ask('ben', 'front', 1, { pods });
    rig.pump();
    rig.advance(6 * SECOND_US);
    rig.drops = () => false;
    rig.advance(4 * SECOND_US);
    expect(inferred()).to.have.length(1);
    const firsts = rig.sent.filter(
      (envelope) => envelope.kind === kinds.POD_READ && envelope.to === worker && !isSecond(envelope),
    );
    expect(firsts.length, 'the first was fetched again').to.be.above(1);
  });

  it('R5.3-1, R5.3-3: a pod host timeout returns NOT_READY, so the gateway can retry before the deadline', () => {
    const { rig, ann, allow } = stage();
    const permission = allow(1, { use: COMPUTE_USE, plan: 'a' });
    const pod = { owner: ann.peer, number: 1, plan: 'a', permission } as RequestSpec['pods'][number];
    const front = rig.peer('front');
    const worker = rig.peer('worker');
    rig.drops = ({ kind, to }) => kind === kinds.POD_READ && to !== worker;
    rig.ask('ben', 'front', 1, { pods: [pod] });
    rig.pump();
    rig.advance(11 * SECOND_US);
    const refused = rig.sent.find(
      ({ kind, from, to, n }) => kind === kinds.REFUSED && from === worker && to === front && n === 1,
    );
    expect((refused!.body as kinds.Refused).code).to.equal(NOT_READY);
  });

  describe('when one node has several roles (R4-1)', () => {
    const askFor = ({ rig, ann, ben, wallUs, infer }: Stage, number = 1): void => {
      const id = ann.podId(number);
      const proposal = propose(rig.cast, ben.peer, [id], { use: COMPUTE_USE, plan: 'a' });
      const permission = permit(rig.cast, ann.peer, id, proposal, wallUs());
      const pod = { owner: ann.peer, number, plan: 'a', permission } as RequestSpec['pods'][number];
      rig.ask('ben', 'front', number, { pods: [pod] });
      rig.pump();
      rig.advance(2 * SECOND_US);
      if (rig.station('worker').inferring.length > 0) infer();
    };

    for (const [region, isAllowed] of [
      ['eu/fr', true],
      ['eu/de', false],
    ] as const)
      it(`R6.1-2: pod hosts that are also gateways check the compute node’s region (${region}), not their own`, () => {
        // Each pod ranks the hosts differently, so some first hosts are outside the compute node's region.
        const hosts = podCluster(['eu/fr', 'eu/de', 'eu/fr', 'eu/de'], { types: ['gateway', 'pod-host'] });
        const play = stage(1, region, hosts);
        const numbers = [1, 2, 3, 4, 5, 6];
        for (const number of numbers.slice(2))
          play.ann.write(signPolicy(play.rig.cast, play.ann.peer, number, 1), `diary ${number}`);
        for (const number of numbers) askFor(play, number);
        expect(play.inferred().flatMap(play.contextsOf)).to.deep.equal(
          isAllowed ? numbers.map((number) => `diary ${number}`) : [],
        );
        const worker = play.rig.peer('worker');
        const given = play.rig.sent.filter(({ kind, to }) => kind === kinds.POD_FOUND && to === worker);
        expect(given.length > 0, 'the compute node receives the pod').to.equal(isAllowed);
      });

    it('R6.2-4: a gateway that also runs the model records the access as compute use, not agent use', () => {
      const [front, ...hosts] = podCluster(['eu/fr', 'eu/fr']);
      const all = { ...front!, types: ['gateway', 'index', 'pod-host', 'compute'], models: ['a'] };
      const play = stage(1, 'eu/de', [all, ...hosts]);
      askFor(play);
      const [only, ...more] = play.inferred();
      expect([only?.from, only && play.contextsOf(only), more.length]).to.deep.equal([
        play.rig.peer('front'),
        ['diary 1'],
        0,
      ]);
      const { receipts } = play.ann.consent()!.body as PodConsented;
      expect(receipts.map(({ use }) => use)).to.deep.equal([COMPUTE_USE]);
    });
  });

  it('R5.3-1: a node with an expired admission refuses its own read with NOT_READY, not a consent error', () => {
    const [front, ...hosts] = podCluster(['eu/fr', 'eu/fr']);
    const types = ['gateway', 'index', 'pod-host', 'compute'];
    const admittedForUs = 60 * SECOND_US;
    const play = stage(1, 'eu/de', [{ ...front!, types, models: ['a'], admittedForUs }, ...hosts]);
    const { rig, ann } = play;
    const self = rig.peer('front');
    const read = (): number => {
      const timeLeftUs = 10 * SECOND_US;
      const body = {
        owner: ann.peer,
        number: 1,
        permission: play.allow(1, { use: COMPUTE_USE, plan: 'a' }),
        use: COMPUTE_USE,
        plan: 'a',
        region: 'eu/fr',
        opening: null,
        agreement: '',
        timeLeftUs,
        notAfterWallUs: play.wallUs() + timeLeftUs,
      };
      const asked = envelopeOf(kinds.POD_READ, self, self, body, { originBoot: 1, n: 9_000, attempt: 1 });
      const refused = rig.deliver(asked).find(({ kind }) => kind === kinds.REFUSED);
      return refused === undefined ? OK : (refused.body as kinds.Refused).code;
    };
    rig.advance(admittedForUs);
    expect(rig.node('front').membership).to.equal(null);
    expect(read()).to.equal(NOT_READY);
  });

  describe('when the pod is encrypted (R6.1-4)', () => {
    /** Adds a third, encrypted pod for Ann. */
    function sealedStage() {
      const play = stage();
      const { rig, ann } = play;
      ann.write(signPolicy(rig.cast, ann.peer, 3, 1, { encryptionRequired: true }), 'secret');
      rig.advance(6 * SECOND_US);
      const opened = (): string[] =>
        rig.sent.filter(({ kind }) => kind === kinds.OPEN).map(({ from }) => rig.cast.nameOf(from));
      const ask = (n: number, permission: Permission | null): void => {
        const pod = { owner: ann.peer, number: 3, plan: 'a', permission } as RequestSpec['pods'][number];
        rig.ask('ben', 'front', n, { pods: [pod] });
        play.rest();
      };
      const letModel = (changes: Partial<Proposed> = {}): Permission => {
        const terms = { use: COMPUTE_USE, plan: 'a', ...changes };
        const proposal = propose(rig.cast, play.ben.peer, [ann.podId(3)], terms);
        return permit(rig.cast, ann.peer, ann.podId(3), proposal, play.wallUs());
      };
      return { ...play, ask, letModel, opened };
    }

    it('R6.1-4, R6.2-4: only the compute node decrypts it, with consent, and no plaintext crosses the network', () => {
      const { rig, ann, ben, ask, letModel, opened, inferred, contextsOf } = sealedStage();
      const worker = rig.peer('worker');
      const from = rig.sent.length;
      ask(1, letModel());
      expect(inferred().map(contextsOf)).to.deep.equal([['secret']]);
      // The search requires community trust, although the request is classed as a test (R8.1-2).
      const find = rig.sent.slice(from).find(({ kind }) => kind === kinds.FIND)!;
      expect((find.body as kinds.Find).minTrust).to.equal(3);
      expect(opened()).to.deep.equal(['worker']);
      const naming = rig.sent.slice(from).filter(({ body }) => JSON.stringify(body).includes('"secret"'));
      expect(naming.map(({ kind, from: who, to }) => [kind, who, to])).to.deep.equal([
        [kinds.POD_FOUND, worker, worker],
        [kinds.INFER, worker, ACCELERATOR],
      ]);
      rig.advance(2 * SECOND_US);
      const { receipts } = ann.consent({}, ann.peer, { number: 3 })!.body as PodConsented;
      expect(receipts.map(({ reader, asker, use }) => [reader, asker, use])).to.deep.equal([
        [ben.peer, worker, COMPUTE_USE],
      ]);
    });

    it('R6.1-4, R6.2-4: no key is released if consent is missing, withdrawn, or for another model, region or use', () => {
      const { rig, ann, ask, letModel, opened, inferred, wallUs } = sealedStage();
      const from = rig.sent.length;
      const others = [
        null,
        letModel({ plan: 'b' }),
        letModel({ regions: ['asia'] }),
        letModel({ use: READING_USE }),
      ];
      others.forEach((permission, n) => ask(n + 1, permission));
      const all = signWithdrawal(rig.cast, ann.peer, ann.podId(3), '', wallUs());
      const before = letModel();
      ann.consent({ all }, ann.peer, { number: 3 });
      rig.advance(6 * SECOND_US);
      ask(5, before);
      for (const n of [1, 2, 3, 4, 5])
        expect((rig.outcomes('ben', n)[0]!.body as kinds.Refused).code, `${n}`).to.equal(CONSENT_REQUIRED);
      expect([opened(), inferred()]).to.deep.equal([[], []]);
      const wraps = rig.sent.slice(from).filter(({ kind }) => kind === kinds.WRAP);
      expect(wraps).to.deep.equal([]);
    });

    it('R6.1-4: content that fails to decrypt never reaches the model', () => {
      const { rig, ask, letModel, inferred } = sealedStage();
      rig.drops = (envelope) => {
        if (envelope.kind !== kinds.POD_FOUND || envelope.to !== rig.peer('worker')) return false;
        const found = envelope.body;
        const versions = found.copy.versions.map((version) => ({ ...version, n: version.n + 1 }));
        if (found.keys.length > 0) envelope.body = { ...found, copy: { ...found.copy, versions } };
        return false;
      };
      ask(1, letModel());
      rig.advance(15 * SECOND_US);
      expect(inferred()).to.deep.equal([]);
      expect((rig.outcomes('ben', 1)[0]!.body as kinds.Refused).code).to.equal(NO_ELIGIBLE_NODE);
    });

    it('R6.1-4, R4-6: an agent without a result key is refused, because its steps are stored on disk', () => {
      const play = sealedStage();
      const { rig, ann, ben, wallUs, opened, rest } = play;
      const asked = planOf(rig, 'ben');
      const steps = asked.plan.steps.map((step) => ({ ...step, pods: [{ owner: ann.peer, number: 3 }] }));
      const plan = { ...asked.plan, steps };
      const hash = proposalHash(rig.cast, plan);
      const proposal = propose(rig.cast, ben.peer, [ann.podId(3)], { use: AGENT_USE, plan: hash });
      const permission = permit(rig.cast, ann.peer, ann.podId(3), proposal, wallUs());
      const permissions = [{ pod: ann.podId(3), permission }];
      const body = { ...asked, plan, consent: consentTo(rig, 'ben', hash), permissions } as Plan;
      rig.wire.push(envelopeOf(kinds.AGENT, ben.peer, rig.peer('front'), body, { origin: ben.peer, n: 1 }));
      rest();
      rig.advance(2 * SECOND_US);
      expect(opened()).to.deep.equal([]);
      expect(JSON.stringify(stateOf(play, 1))).to.include('result-key-required');
    });
  });

  it('R6.2-4, R6.1-2: a request is refused for a model without consent, and never crosses to another cluster', () => {
    const play = stage();
    const { rig, ann, allow } = play;
    const permission = allow(1, { use: COMPUTE_USE, plan: 'b' });
    const pod = { owner: ann.peer, number: 1, plan: 'b', permission } as RequestSpec['pods'][number];
    rig.ask('ben', 'front', 1, { pods: [pod] });
    rig.pump();
    expect((rig.outcomes('ben', 1)[0]!.body as kinds.Refused).code).to.equal(CONSENT_REQUIRED);
    const federation = new Rig().start();
    const want = federation.want({ model: 'b', pods: [{ ...pod, permission: null }] });
    const body = { want, path: [], waitUs: null };
    const front = federation.peer('front');
    federation.wire.push(
      envelopeOf(kinds.CROSS, front, front, body, { origin: federation.peer('ann'), n: 9 }),
    );
    federation.pump();
    const sent = federation.sent.filter(({ kind, n }) => kind === kinds.REFUSED && n === 9);
    expect((sent[0]!.body as kinds.Refused).code).to.equal(NO_ELIGIBLE_NODE);
    expect(inEnglish((sent[0]!.body as kinds.Refused).detail)).to.match(/may not leave its cluster/);
  });
});
