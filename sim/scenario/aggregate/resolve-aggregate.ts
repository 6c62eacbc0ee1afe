import { didYouMean } from '../../../core/kernel/did-you-mean.ts';
import { HOUR_US } from '../../../core/kernel/time.ts';
import { BUILT_INS } from '../../extensions/built-ins.ts';
import type { ResolvedUse } from '../../extensions/definition.ts';
import { listDefinitions } from '../../extensions/registry.ts';
import { resolveExtensionUse } from '../base/extension-use.ts';
import type { Problems } from '../problems.ts';
import { CURRENCY } from '../../../formats/default-tariff.ts';
import type { ResolvedGovernance } from '../governance/resolved-governance.ts';
import type { ResolvedScenario } from '../resolved.ts';
import type { SectionReader } from '../sections.ts';
import { SourcePath } from '../../../formats/source.ts';
import { MONTH_US } from '../../../formats/units.ts';
import { aggregateSchema, type WrittenAggregate } from './aggregate-schema.ts';
import { checkMemberAssemblies } from './resolve-assembly.ts';
import { MAX_MONTHS, MAX_PEOPLE, type ResolvedAggregate } from './resolved-aggregate.ts';
import { findEverywhere } from './written-keys.ts';

/** The tally's integer arithmetic is exact up to this total weight. */
const MAX_WEIGHT = 90_000;
/** Limits that keep a run within a few minutes. */
const MAX_PERSON_MONTHS = 250_000_000;
const MAX_BALLOTS = 5_000_000;

/** The parameters of built-in behaviours in which a number above 1 means that the percent sign is missing. */
const SHARES = ['target', 'base', 'loss', 'returning', 'tolerance'];

const BEHAVIOURS = {
  use: ['useBehaviours', 'willingness-to-pay'],
  churn: ['churnBehaviours', 'dissatisfaction'],
  investment: ['investmentBehaviours', 'headroom'],
  opinion: ['opinionBehaviours', 'retrospective'],
  divestment: ['divestmentBehaviours', 'none'],
  insolvency: ['insolvencyBehaviours', 'none'],
  exit: ['exitBehaviours', 'none'],
} as const;

/** Resolves the `aggregate` section of an otherwise resolved scenario, and checks the limits of aggregate mode. */
export function resolveAggregate(
  reader: SectionReader,
  scenario: ResolvedScenario,
  problems: Problems,
): ResolvedAggregate {
  const root = new SourcePath(reader.main, []);
  const place = root.at('aggregate');
  const written: WrittenAggregate = reader.single('aggregate', aggregateSchema)?.value ?? {};
  const behaviour = (key: keyof typeof BEHAVIOURS): ResolvedUse => {
    const [kind, usual] = BEHAVIOURS[key];
    const given = written[key] ?? usual;
    const use = resolveExtensionUse(kind, given, place.at(key), problems);
    for (const [name, value] of Object.entries(
      Object.hasOwn(BUILT_INS[kind], use.name) ? use.parameters : {},
    ))
      if (typeof value === 'number' && value < 0)
        problems.add(place.at(key, name), `${name} is ${value}`, 'a number of at least 0');
      else if (
        SHARES.includes(name) &&
        Number(value) > 1 &&
        typeof given === 'object' &&
        given[name] === value
      )
        problems.add(
          place.at(key, name),
          `${name} is ${value}`,
          'a percentage, or a number from 0 to 1',
          didYouMean(`${value}%`),
        );
    return use;
  };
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
  const { billingMonthUs, billingDayUs } = scenario.parameters;
  const monthUs = billingMonthUs === 0 ? MONTH_US : billingMonthUs;
  const months = Math.max(1, Math.floor(scenario.durationUs / monthUs));
  const { hardware } = written;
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
  return {
    months,
    monthUs,
    dayUs: billingDayUs === 0 ? 24 * HOUR_US : billingDayUs,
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
  { hardware }: WrittenAggregate,
  problems: Problems,
): string {
  const priced = [
    ...clusters.map(({ economy }) => economy),
    ...peerings.map(({ price }) => price),
    hardware?.price,
    hardware?.upkeep,
    hardware?.resale,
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
