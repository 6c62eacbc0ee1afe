import { expect } from 'chai';
import { estimateAgreement } from '../../../bench/agreement.ts';
import { listPieceWarnings } from '../../../sim/base/stream-pieces.ts';
import { drawFaultSchedule, underSchedule } from '../../../sim/generators/fault-schedule.ts';
import { loadScenarioText } from '../../../sim/run/load.ts';
import { simulate } from '../../../sim/run/simulate.ts';

const replay = (more = '', node = 'a100', model = 'meta/llama-2-70b') =>
  loadScenarioText(
    `
scenario: replay
duration: 90s
include: [regions.yaml, models.yaml, machines.yaml, gpus.yaml, llm-demand.yaml]
clusters:
  fr: { region: eu/fr, nodes: { gateway: 1, index: 1, ${node}: 1 } }
traces:
  - { text: "time,input_tokens,output_tokens\\n0,100,600", model: ${model}, streamed: 100% }
${more}`,
    'replay.yaml',
  );
const FINE = 'parameters: { piece: 100ms }';

describe('the interval between stream pieces', () => {
  for (const [node, model] of [
    ['a100', 'meta/llama-2-70b'],
    ['helper', 'lifeos/memory-retriever-v1'],
  ])
    it(`is 5 s for a trace, which the summary states, and delays no answer of the node ${node}`, () => {
      const runs = ['', FINE].map((more) => simulate(replay(more, node, model)));
      const [coarse, fine] = runs.map((run) => run.summary());
      expect(coarse).to.include({ verdict: 'pass', pieceUs: 5e6 }).and.not.have.property('warnings');
      expect(fine).not.to.have.property('pieceUs');
      expect(coarse.messages['RESPONSE/piece']).to.be.within(1, fine.messages['RESPONSE/piece'] / 10);
      const [few, many] = runs.map(({ world }) => world.users.requests[0]);
      expect(few.firstTokenUs).to.be.closeTo(many.firstTokenUs!, 5_000);
      expect(few.endedUs).to.be.closeTo(many.endedUs, 5_000);
    });

  it('is 100 ms if simulated users stream too', () => {
    const users =
      'users: [{ in: fr, people: 1, rate: 1/min, streamed: 50%, demand: azure-conversation-2023, asks: [{ model: meta/llama-2-70b }] }]';
    expect(replay(users).parameters.pieceUs).to.equal(100_000);
  });

  it('is 100 ms in a fuzzed trace, unless the scenario sets it', () => {
    const scenarios = [replay(), replay('parameters: { piece: 5s }')];
    expect(
      scenarios.map((one) => underSchedule(one, drawFaultSchedule(one, 1)).parameters.pieceUs),
    ).to.deep.equal([1e5, 5e6]);
  });

  it('stays fine under loss, and gets a note if the scenario makes it coarse', () => {
    const fault = (text: string) => `faults: [{ at: 20s, ${text} }]`;
    const link = 'between: [fr/a100-1, fr/gateway-1]';
    for (const more of ['network: { loss: 1% }', fault(`for: 30s, loss: { ${link}, chance: 5% }`)]) {
      expect(replay(more).parameters.pieceUs, more).to.equal(100_000);
      expect(listPieceWarnings(replay(more)), more).to.deep.equal([]);
      const coarse = simulate(replay(`${more}\nparameters: { piece: 5s }`));
      expect(coarse.summary().warnings?.join(), more).to.include('parameters.piece');
    }
    for (const text of ['for: 2s, crash: fr/a100-1', 'for: 2s, pause: fr/a100-1', `cut: { ${link} }`])
      expect(listPieceWarnings(replay(fault(text))), text).to.deep.equal([]);
  });
});

describe('the equivalence test of two modes', () => {
  it('fails on a bias, and on noise without a bias', () => {
    const agrees = (bias: number, noise: number) =>
      estimateAgreement(
        '',
        Array.from({ length: 8 }, (_, i) => bias + (-1) ** i * noise),
        1,
      ).agrees;
    expect([agrees(0.2, 0.5), agrees(1.1, 0), agrees(1.1, 9), agrees(0, 2)]).to.deep.equal([
      true,
      false,
      false,
      false,
    ]);
  });
});
