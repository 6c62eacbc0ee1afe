import { HOUR_US } from '../../../core/kernel/time.ts';
import type { Parameters } from '../../../core/schema/parameters.ts';
import type { ResolvedUse } from '../../extensions/definition.ts';
import { listDefinitions } from '../../extensions/registry.ts';
import { resolveExtensionUse } from '../base/extension-use.ts';
import type { Problems } from '../problems.ts';
import { CURRENCY } from '../../../formats/default-tariff.ts';
import type { ResolvedGovernance } from '../governance/resolved-governance.ts';
import type { ResolvedScenario } from '../resolved.ts';
import type { SectionReader } from '../sections.ts';
import type { Billing } from '../data/usage-log.ts';
import { checkBlocks } from '../economy/resolve-economy.ts';
import type { ResolvedEconomy } from '../economy/resolved-economy.ts';
import { SourcePath } from '../../../formats/source.ts';
import { MONTH_US } from '../../../formats/units.ts';
import { aggregateSchema, type WrittenAggregate } from './aggregate-schema.ts';
import { checkMemberAssemblies } from './resolve-assembly.ts';
import { MAX_MONTHS, MAX_PEOPLE, type ResolvedAggregate } from './resolved-aggregate.ts';
import { resolveBehaviour, type BehaviourKey } from './resolve-behaviour.ts';
import { withTraits } from './resolve-traits.ts';
import { findEverywhere } from './written-keys.ts';
import { readPrices, type FilePrices } from './file-prices.ts';

/** The tally's integer arithmetic is exact up to this total weight. */
const MAX_WEIGHT = 90_000;
/** Limits that keep a run within a few minutes. */
const MAX_PERSON_MONTHS = 250_000_000;
const MAX_BALLOTS = 5_000_000;

function calendarOf({ billingMonthUs, billingDayUs }: Parameters): Pick<Billing, 'monthUs' | 'dayUs'> {
  return {
    monthUs: billingMonthUs === 0 ? MONTH_US : billingMonthUs,
    dayUs: billingDayUs === 0 ? 24 * HOUR_US : billingDayUs,
  };
}

/** Tables and logs are read before the `aggregate` section is validated. */
export function describeBilling(
  filePrices: FilePrices,
  parameters: Parameters,
  economies: ReadonlyMap<string, ResolvedEconomy>,
): Billing {
  return {
    ...calendarOf(parameters),
    currency: [...economies.values()].at(0)?.currency ?? CURRENCY,
    lifelineOf: (cluster) => filePrices.lifelineOf(cluster),
  };
}

/** Resolves the `aggregate` section of an otherwise resolved scenario, and checks the limits of aggregate mode. */
export function resolveAggregate(
  reader: SectionReader,
  scenario: ResolvedScenario,
  filePrices: FilePrices,
  problems: Problems,
): Required<Pick<ResolvedScenario, 'aggregate' | 'workloads' | 'clusters'>> {
  const root = new SourcePath(reader.main, []);
  const place = root.at('aggregate');
  const written: WrittenAggregate = reader.single('aggregate', aggregateSchema)?.value ?? {};
  const behaviour = (key: BehaviourKey): ResolvedUse => resolveBehaviour(key, written, place, problems);
  const observers = (
    key: 'metrics' | 'invariants',
    kind: 'aggregateMetrics' | 'aggregateInvariants',
  ): ResolvedUse[] => {
    const named = (written[key] ?? []).map((use, i) =>
      resolveExtensionUse(kind, use, place.at(key, i), problems),
    );
    return listDefinitions(problems, kind).map(
      ({ name }) =>
        named.findLast((use) => use.name === name) ?? resolveExtensionUse(kind, name, place, problems),
    );
  };
  const { monthUs, dayUs } = calendarOf(scenario.parameters);
  const months = Math.max(1, Math.floor(scenario.durationUs / monthUs));
  const { hardware, today } = written;
  if (hardware === undefined && (written.investment ?? 'none') !== 'none')
    problems.addOfKey(place.at('investment'), 'clusters cannot invest without a price', '"hardware" as well');
  if (hardware === undefined && (written.divestment ?? 'none') !== 'none')
    problems.addOfKey(
      place.at('divestment'),
      'clusters gain nothing by selling free nodes',
      '"hardware" as well',
    );
  if ((written.mandate ?? 'free') !== 'free' && !scenario.assemblies?.some(({ name }) => name === 'council'))
    problems.addOfKey(place.at('mandate'), 'there is no council', '"governance.council" as well');
  if (hardware?.resale !== undefined && (written.divestment ?? written.insolvency) === undefined)
    problems.addOfKey(
      place.at('hardware', 'resale'),
      'no cluster sells nodes',
      '"divestment" or "insolvency" as well',
    );
  if (hardware?.price.micros === 0)
    problems.add(place.at('hardware', 'price'), 'the price is 0', 'an amount above 0');
  for (const { place: at } of findEverywhere(reader.main, 'governance.proposals.*.prices'))
    checkPrices(at, scenario, problems);
  checkSize(root, scenario, months, monthUs, problems);
  checkMemberAssemblies(reader.main, scenario, monthUs, problems);
  checkBlocks(today ?? {}, place.at('today'), problems);
  const aggregate: ResolvedAggregate = {
    months,
    monthUs,
    dayUs,
    currency: resolveCurrency(root, scenario, written, problems),
    growthPpm: written.growth ?? 0,
    spreadPpm: written.spread ?? 0,
    use: behaviour('use'),
    churn: behaviour('churn'),
    investment: behaviour('investment'),
    opinion: behaviour('opinion'),
    ...(written.divestment === undefined ? {} : { divestment: behaviour('divestment') }),
    ...(written.insolvency === undefined ? {} : { insolvency: behaviour('insolvency') }),
    ...(written.exit === undefined ? {} : { exit: behaviour('exit') }),
    ...(written.interest === undefined ? {} : { interestPpm: written.interest }),
    ...(written.mandate === undefined ? {} : { mandate: written.mandate }),
    ...(today && { today: readPrices(today) }),
    metrics: observers('metrics', 'aggregateMetrics'),
    invariants: observers('invariants', 'aggregateInvariants'),
    ...(hardware === undefined
      ? {}
      : {
          hardware: {
            priceMicros: hardware.price.micros,
            upkeepMicros: hardware.upkeep?.micros ?? 0,
            ...(hardware.resale === undefined ? {} : { resaleMicros: hardware.resale.micros }),
            deliveryUs: hardware.delivery ?? 0,
          },
        }),
  };
  const workloads = withTraits(reader.main, written, scenario, problems);
  const clusters = filePrices.applyTo({ ...scenario, aggregate, workloads }, problems);
  return { aggregate, workloads, clusters };
}

function checkPrices(place: SourcePath, { clusters }: ResolvedScenario, problems: Problems): void {
  const [section, name] = place.path;
  const concerned = clusters.filter((cluster) => section === 'governance' || cluster.name === name);
  const free = concerned.find(({ economy }) => economy === undefined);
  if (free !== undefined)
    problems.addOfKey(place, `${free.name} has no prices to change`, 'an "economy" section');
}

function resolveCurrency(
  root: SourcePath,
  { clusters, peerings }: ResolvedScenario,
  { hardware, today, groups = {} }: WrittenAggregate,
  problems: Problems,
): string {
  const priced = [
    ...clusters.map(({ economy }) => economy),
    ...peerings.map(({ price }) => price),
    hardware?.price,
    hardware?.upkeep,
    hardware?.resale,
    today?.fixed,
    ...(today?.blocks ?? []).map(({ price }) => price),
    ...Object.values(groups).flatMap(({ income, worth }) => [income, worth]),
  ];
  const currencies = [...new Set(priced.flatMap((one) => one?.currency ?? []))];
  if (currencies.length > 1)
    problems.add(
      root.at('fidelity'),
      `the scenario has amounts in ${currencies.join(' and ')}`,
      'one currency in aggregate mode',
    );
  return currencies[0] ?? CURRENCY;
}

function checkSize(
  root: SourcePath,
  scenario: ResolvedScenario,
  months: number,
  monthUs: number,
  problems: Problems,
): void {
  const people = scenario.workloads.reduce((sum, { users }) => sum + users, 0);
  if (months > MAX_MONTHS)
    problems.add(
      root.at('duration'),
      `the run has ${months} billing months`,
      `at most ${MAX_MONTHS}`,
      'Shorten it, or set a longer parameters.billingMonth.',
    );
  else if (people > MAX_PEOPLE)
    problems.addOfKey(root.at('users'), `there are ${people} people`, `at most ${MAX_PEOPLE}`);
  else if (people * months > MAX_PERSON_MONTHS)
    problems.addOfKey(
      root.at('users'),
      `${people} people for ${months} months`,
      `at most ${MAX_PERSON_MONTHS / 1e6} million person-months`,
    );
  const bodies: (ResolvedGovernance & { readonly name: string; readonly members?: readonly unknown[] })[] = [
    ...scenario.clusters.flatMap(({ name, governance }) =>
      governance === undefined ? [] : [{ ...governance, name }],
    ),
    ...(scenario.assemblies ?? []),
  ];
  let ballots = 0;
  for (const { name, tellers: validators, members = validators, people, proposals } of bodies) {
    const weights = new Map(
      people.flatMap(({ operators, weight = 1 }) => operators.map((one) => [one, weight] as const)),
    );
    // In a council, only the seat holders vote.
    const seats = members.length > validators.length ? validators.length : Infinity;
    const total = [...weights.values()]
      .sort((a, b) => b - a)
      .slice(0, seats)
      .reduce((sum, weight) => sum + weight - 1, validators.length);
    if (total > MAX_WEIGHT)
      problems.add(
        root.at('fidelity'),
        `the operators of ${name} have ${total} votes`,
        `weights that sum to at most ${MAX_WEIGHT}`,
      );
    for (const { everyUs = Infinity } of proposals)
      ballots += members.length * Math.max(1, scenario.durationUs / Math.max(everyUs, monthUs));
  }
  if (ballots > MAX_BALLOTS)
    problems.add(
      root.at('fidelity'),
      `the proposals need up to ${Math.ceil(ballots)} ballots`,
      `at most ${MAX_BALLOTS}`,
      'Use fewer operators or proposals.',
    );
}
