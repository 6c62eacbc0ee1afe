import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import type { Envelope } from '../../../../core/kernel/envelope.ts';
import { hasKind } from '../../../../core/kernel/payload.ts';
import type { ResolvedFault } from '../../../../sim/scenario/faults/resolved-faults.ts';
import type { Watcher } from '../../../../sim/world/watcher.ts';
import { RESEND, ANSWER, CANCEL, PIECE, REFUSED, RUN, WORKING } from '../../../../core/schema/kinds.ts';
import { CANCELLED, NO_CAPABLE_NODE, UNKNOWN_OUTCOME } from '../../../../core/schema/outcomes.ts';
import { CancellationCheck } from '../../../../sim/invariants/requests/cancellation.ts';
import { RECEIPT } from '../../../../sim/invariants/economy/support/accounts.ts';
import { StreamOrderCheck } from '../../../../sim/invariants/requests/stream-order.ts';
import type { TestEnvelope } from '../../../support/test-envelope.ts';
import { FRANCE_COMPUTE, FRANCE_FRONT, sent, createStage, type Stage } from '../stage.ts';
import { because } from '../../../../core/wording/reason.ts';
import { Lineage } from '../../../../sim/checks/lineage.ts';
import { loadScenario } from '../../../../sim/run/load.ts';
import { simulate, type Simulation } from '../../../../sim/run/simulate.ts';
import { StreamRelayCheck } from '../../../../sim/invariants/requests/stream-relay.ts';
import { StreamSurvivalCheck } from '../../../../sim/invariants/requests/stream-survival.ts';
import { World } from '../../../../sim/world/world.ts';
import { tinyScenario } from '../../support/tiny-scenario.ts';

type Message = readonly [kind: number, body: unknown];

const piece = (index: number, whole = 'x'): Message => [
  PIECE,
  { index, content: { hash: `${whole}-piece`, sizeBytes: 4 } },
];
const answer = (hash = 'x', sizeBytes = 8): Message => [ANSWER, { answer: { hash, sizeBytes } }];
const BROKEN: Message = [REFUSED, { code: UNKNOWN_OUTCOME }];

describe('the invariant streams-whole', () => {
  let stage: Stage;
  before(() => (stage = createStage()));

  /** The violations found when a gateway sends these messages for one request. */
  function check(...messages: Message[]): string {
    const { world, lineage, unrestricted } = stage;
    const invariant = new StreamOrderCheck(lineage);
    for (const [kind, body] of messages)
      invariant.onSent(
        world,
        sent(unrestricted, {
          kind,
          body,
          from: FRANCE_FRONT,
          to: kind === RUN ? FRANCE_COMPUTE : unrestricted.user,
        }),
      );
    return invariant.breaches.map(({ what }) => what).join('\n');
  }

  it('accepts a whole stream, and one that ends with an error', () => {
    expect(check([RUN, {}], piece(0), piece(1), answer(), [RECEIPT, {}])).to.equal('');
    expect(check(piece(0), BROKEN)).to.equal('');
  });

  const BAD: [violation: string, ...messages: Message[]][] = [
    ['sends piece 0 where 1 is due', piece(0), piece(0)],
    ['sends a piece of another answer', piece(0), piece(1, 'y')],
    ['sends a piece after the end', piece(0), answer(), piece(1)],
    ['retries it after the first piece', piece(0), [RUN, {}]],
    ['does not continue its pieces', piece(0), answer('y')],
    ['a partial answer that nobody cancelled', answer('x-first-1', 4)],
    ['a cancellation that the user never sent', [REFUSED, { code: CANCELLED }]],
    [
      'a restart of a model that ran once',
      [REFUSED, { code: UNKNOWN_OUTCOME, detail: because('stream-broke', because('model-restarted')) }],
    ],
    ['an error that denies that it began', piece(0), [REFUSED, { code: NO_CAPABLE_NODE }]],
    ['bills a stream that ended with an error', piece(0), BROKEN, [RECEIPT, {}]],
  ];
  for (const [violation, ...messages] of BAD)
    it(`reports “${violation}”`, () => expect(check(...messages)).to.include(violation));
});

describe('the invariant streams-survive', () => {
  /** Returns the violations if every stream of a run with this pause had ended with an error. */
  function countViolations(seconds: number): number {
    const tiny = tinyScenario();
    const streaming = { streamedPpm: 1e6, cancelledPpm: 0, cancelWithinUs: 0, invalidPpm: 0 };
    const invariant = new StreamSurvivalCheck(new Lineage());
    const world = new World(
      {
        ...tiny,
        workloads: [{ ...tiny.workloads[0], untilUs: 10e6, generatedTokens: [600, 600], streaming }],
        faults: [{ kind: 'pause', atUs: 12e6, untilUs: 12e6 + seconds * 1e6, nodes: ['france/compute'] }],
      },
      { onSent: (_, envelope) => hasKind(envelope, [PIECE]) && invariant.onSent(world, envelope) },
    );
    world.start();
    world.run(tiny.durationUs);
    for (const request of world.users.requests) request.code = UNKNOWN_OUTCOME;
    invariant.onTick(world);
    return invariant.violated;
  }

  it('reports a stream that breaks in a pause of 30 s', () => expect(countViolations(30)).to.be.above(0));
  it('excuses a longer pause', () => expect(countViolations(31)).to.equal(0));
});

describe('the invariant cancels-obeyed', () => {
  const always = { atUs: 0, untilUs: null };
  const slow = (name: string): ResolvedFault => ({
    kind: 'slowNode',
    ...always,
    toPpm: 900_000,
    nodes: [name],
  });
  const delay = (to: string): ResolvedFault => ({
    kind: 'delay',
    ...always,
    addUs: 1,
    from: ['france'],
    to: [to],
    bothWays: true,
  });
  const CASES: [title: string, hasJob: boolean, faults: ResolvedFault[], counts: number[]][] = [
    ['accepts a request without a job', false, [], [1, 0]],
    [
      'reports a remaining job despite faults off its path',
      true,
      [slow('us-east/compute'), delay('us-east')],
      [1, 1],
    ],
    ['skips a request with a faulty node on its path', true, [slow('france/compute')], [0, 0]],
    ['skips a request with a faulty link on its path', true, [delay('france')], [0, 0]],
  ];
  for (const [title, hasJob, faults, counts] of CASES)
    it(title, () => {
      const { world, lineage } = createStage({ faults });
      const request = Object.assign(world.users.requests.at(-1)!, { cancelAtUs: world.nowUs });
      const invariant = new CancellationCheck(lineage);
      invariant.onSent(world, sent(request, { kind: RUN, from: FRANCE_FRONT, to: FRANCE_COMPUTE }));
      invariant.onHandled(world, sent(request, { kind: CANCEL, from: request.user, to: FRANCE_FRONT }));
      invariant.onHandled(world, sent(request, { kind: RUN, from: FRANCE_FRONT, to: FRANCE_COMPUTE }));
      for (const kind of hasJob ? [WORKING] : [WORKING, REFUSED])
        invariant.onSent(world, sent(request, { kind, from: FRANCE_COMPUTE, to: FRANCE_FRONT }));
      world.nowUs += 1_000_000;
      invariant.onTick(world);
      expect([invariant.checked, invariant.violated]).to.deep.equal(counts);
    });
});

describe('the invariant streams-relayed', () => {
  const CASES: [violation: RegExp, isHidden: (envelope: Envelope) => boolean][] = [
    [/piece \d+ to the user/, ({ kind, to, origin }) => kind === PIECE && to === origin],
    [/resend \d+ to/, ({ kind }) => kind === RESEND],
    [/cancel to \w+\//, ({ kind, to }) => kind === CANCEL && to >= 0],
    [/cancel to its accelerator/, ({ kind, to }) => kind === CANCEL && to < 0],
  ];
  const invariants = CASES.map(() => new StreamRelayCheck(new Lineage()));
  let simulation: Simulation;

  before(() => {
    const scenario = loadScenario(
      fileURLToPath(new URL('../../../../scenarios/streaming.yaml', import.meta.url)),
    );
    const all = ['france', 'germany'];
    const links = { atUs: 0, untilUs: null, from: all, to: all, bothWays: true, only: ['RESPONSE/piece'] };
    const watchers = invariants.map((invariant, i): Watcher => ({
      onHandled(world, envelope) {
        if (hasKind(envelope, invariant.watches.handled)) invariant.onHandled(world, envelope);
      },
      onSent(world, envelope) {
        if (!CASES[i][1](envelope)) invariant.onSent(world, envelope as TestEnvelope);
      },
    }));
    simulation = simulate(
      { ...scenario, faults: [{ kind: 'loss', ppm: 100_000, ...links }] },
      { watchers, untilUs: 90_000_000 },
    );
  });

  it('accepts streams that lose pieces and are repaired', () => {
    const { checked, violated } = simulation.checker.counts()['streams-relayed'];
    expect([checked > 0, violated]).to.deep.equal([true, 0]);
  });

  CASES.forEach(([violation], i) =>
    it(`reports a missing message: ${violation.source}`, () =>
      expect(invariants[i].breaches[0].what).to.match(violation)),
  );
});
