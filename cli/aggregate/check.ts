import { AggregateSimulation, type AggregateResult } from '../../sim/aggregate/simulation.ts';
import { EXIT_CODES } from '../../sim/checks/checker.ts';
import type { ResolvedScenario } from '../../sim/scenario/resolved.ts';
import { printLine } from '../terminal/lines.ts';
import { advance } from './advance.ts';

/** `watershed check` for a scenario with `fidelity: aggregate`. */
export async function checkAggregate(scenario: ResolvedScenario, asJson: boolean): Promise<number> {
  const results: AggregateResult[] = [];
  while (results.length < 2) {
    const simulation = new AggregateSimulation(scenario);
    if (!(await advance(simulation, scenario.aggregate!.months, !asJson))) return EXIT_CODES.unknown;
    results.push(simulation.result());
  }
  const digests = results.map(({ digest }) => digest);
  const parting = findDifference(results[0], results[1]);
  const runs = `two runs of ${scenario.name}, seed ${scenario.seed}`;
  if (asJson) console.log(JSON.stringify({ isEqual: parting === null, digests, parting }));
  else if (parting === null) printLine(`equal: ${runs}\ndigest ${digests[0]}`);
  else printLine(`not equal: ${runs}\ndigests ${digests.join(' and ')}\nfirst difference at ${parting}`);
  return parting === null ? 0 : EXIT_CODES.nondeterministic;
}

function findDifference(first: AggregateResult, second: AggregateResult): string | null {
  const differs = (one: unknown, other: unknown): boolean => JSON.stringify(one) !== JSON.stringify(other);
  const month = first.months.find((one, i) => differs(one, second.months[i]));
  const vote = first.votes.find((one, i) => differs(one, second.votes[i]));
  if (vote !== undefined && vote.month <= (month?.month ?? Infinity))
    return `month ${vote.month}, in the vote on ${vote.proposal}`;
  if (month !== undefined) return `month ${month.month}, in ${month.cluster}`;
  return differs(first, second) ? 'the end, in the metrics or the balances' : null;
}
