import { expect } from 'chai';
import { ANSWER, CANCEL, PIECE, REFUSED, RUN } from '../../../../core/schema/kinds.ts';
import { UNKNOWN_OUTCOME } from '../../../../core/schema/outcomes.ts';
import { CancellationCheck } from '../../../../sim/invariants/requests/cancellation.ts';
import { RECEIPT } from '../../../../sim/invariants/economy/support/accounts.ts';
import { StreamOrderCheck } from '../../../../sim/invariants/requests/stream-order.ts';
import { FRANCE_COMPUTE, FRANCE_FRONT, said, createStage, type Stage } from '../stage.ts';

type Message = readonly [kind: number, body: unknown];

const piece = (index: number, whole = 'x'): Message => [
  PIECE,
  { index, content: { hash: `${whole}-from-${index}-to-${index + 1}`, sizeBytes: 4 } },
];
const answer = (hash = 'x', sizeBytes = 8): Message => [ANSWER, { answer: { hash, sizeBytes } }];
const BROKEN: Message = [REFUSED, { code: UNKNOWN_OUTCOME }];

describe('the invariant streams-whole', () => {
  let stage: Stage;
  before(() => (stage = createStage()));

  /** The violations found when a gateway sends these messages for one request. */
  function check(...messages: Message[]): string {
    const { world, lineage, worldly } = stage;
    const invariant = new StreamOrderCheck(lineage);
    for (const [kind, body] of messages)
      invariant.onSent(
        world,
        said(worldly, { kind, body, from: FRANCE_FRONT, to: kind === RUN ? FRANCE_COMPUTE : worldly.user }),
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
    ['bills a stream that ended with an error', piece(0), BROKEN, [RECEIPT, {}]],
  ];
  for (const [violation, ...messages] of BAD)
    it(`reports “${violation}”`, () => expect(check(...messages)).to.include(violation));
});

describe('the invariant cancels-obeyed', () => {
  for (const isLeft of [false, true])
    it(isLeft ? 'reports a job that outlasts its cancellation' : 'accepts a request without a job', () => {
      const { world, lineage } = createStage();
      const request = world.users.requests.at(-1)!;
      const invariant = new CancellationCheck(lineage);
      invariant.onHandled(world, said(request, { kind: CANCEL, from: request.user, to: FRANCE_FRONT }));
      const { jobs } = world.machines[FRANCE_COMPUTE].node.compute!;
      if (isLeft) jobs.push({ origin: request.user, n: request.n } as (typeof jobs)[number]);
      world.nowUs += 1_000_000;
      invariant.onTick(world);
      expect([invariant.checked, invariant.violated]).to.deep.equal([1, Number(isLeft)]);
    });
});
