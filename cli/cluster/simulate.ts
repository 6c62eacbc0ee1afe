/** `watershed cluster simulate`: compares the running federation with and without an open proposal. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { subscriptionAt } from '../../core/economy/ledger/records.ts';
import { findTariff } from '../../core/economy/ledger/tariffs.ts';
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { HOUR_US } from '../../core/kernel/time.ts';
import { DEFAULT_PARAMETERS, type Parameters } from '../../core/schema/parameters.ts';
import { LiveIds, readIdentity } from '../../live/base/identity.ts';
import { describeChange, describeDuration } from '../../live/client/change-text.ts';
import { readLedger, type LedgerReport } from '../../live/client/ledger-client.ts';
import { listApprovedModels, requiresApproval } from '../../live/client/model-approvals.ts';
import { fetchSurvey } from '../../live/recording/operator-calls.ts';
import { exportScenario } from '../../live/recording/scenario-export.ts';
import { sumOf } from '../../live/recording/statistics.ts';
import { MIN_ANSWERS } from '../../live/recording/traffic-log.ts';
import { applyChange, type WhatIf } from '../../live/recording/what-if.ts';
import { groupBy } from '../../sim/base/group-by.ts';
import { ClusterClient, keyFolder } from '../connection/cluster-client.ts';
import { compareScenarios, type StudyOptions } from '../experiments/study.ts';
import { findProposal } from '../governance/find-proposal.ts';
import { readBindingLogs } from '../governance/model-approval.ts';
import { checkOutput, writeOutput } from '../terminal/files.ts';
import { escapeControls, printError, printLine } from '../terminal/lines.ts';
import { findNodeUrl, type ObserveOptions } from './observe.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { keyOf, rulesAt } from '../../core/governance/rules/rules.ts';
import { REFUSED } from '../terminal/usage.ts';
import { counted, formatNumber } from '../../formats/quantity-text.ts';

const NAMES = ['current', 'proposed'];
/** A shorter sample may be one burst, whose rate says nothing about a month. */
const MIN_BILLED_US = 12 * HOUR_US;

export async function simulateProposal(
  word: string,
  options: ObserveOptions & StudyOptions,
): Promise<number> {
  const url = await findNodeUrl(options);
  const client = new ClusterClient(options);
  const { log, json } = await client.read(new LiveIds([]));
  const [id, { title, changes }] = findProposal(log, word);
  const now = new Date();
  const out =
    options.out ??
    join('runs', `proposal-${id.slice(0, 8)}-${now.toISOString().slice(0, 19).replace(/[-:]/g, '')}`);
  const files = NAMES.map((name) => join(out, `${name}.yaml`));

  const operator = readIdentity(keyFolder(options, (await client.first()).card.cluster));
  const survey = await fetchSurvey(url, operator);
  if (survey.demands.length === 0) {
    printError(
      `There is no load to simulate. Try again after a gateway has answered ${MIN_ANSWERS} requests for one model.`,
    );
    return REFUSED;
  }
  const billing = billingOf(await readLedger(client.nodesOf('gateway'), operator, log.ids));
  const shortSample = findShortSample(survey);
  // Two tariffs can still be compared under a load that says little about the month.
  const showsBills = shortSample === null || changes.some(({ what }) => CHANGES[what] === 'tariff');
  const current = { ...survey, ...billing };
  const configured = { ...DEFAULT_PARAMETERS, ...(json['configured'] as Partial<Parameters>) };
  let proposed: WhatIf = current;
  const warnings: string[] = [];
  const logs = await readBindingLogs(client, log);
  const approvedIn = (cluster: string): string[] =>
    listApprovedModels(cluster === survey.cluster ? logs : [log], log, changes);
  const context = { ids: log.ids, tariffs: log.tariffs, configured, approvedIn };
  for (const change of changes.flatMap((one) => expandEviction(log, one))) {
    // These approvals take effect through `approvedIn`.
    if (changes.some(requiresApproval) && isApprovalInUse(survey, change)) continue;
    const isExempt = log.isCouncil && changes.includes(change) && isOverridden(logs.at(-1)!, change);
    const bound = [...otherMembersOf(log), ...(isExempt ? [] : [survey.cluster])];
    const result = applyChange(proposed, change, { ...context, bound });
    const text = escapeControls(describeChange(change, log));
    if (typeof result === 'string') {
      warnings.push(`Not modelled: ${text} (${result}).`);
      continue;
    }
    proposed = result;
    (options.json ? printError : printLine)(`Modelled: ${text}.`);
    if (['parameter', 'limit'].includes(CHANGES[change.what]))
      warnings.push(`Not modelled: any effect on pods, agents, payments or votes when ${text}.`);
  }
  if (changes.some(requiresApproval))
    warnings.push('A model with an approved version is assumed to run in that version.');
  // Until the first tariff starts, the service is free.
  const free = proposed.tariff && { tariff: { ...proposed.tariff, fixedMicros: 0, blocks: [] } };
  const variants = [{ ...free, ...current }, proposed];
  if (new Set(variants.map((one) => exportScenario(one, '', now))).size === 1) {
    for (const warning of warnings) printError(warning);
    printError(`"${escapeControls(title)}" changes nothing that can be simulated, so there is no report.`);
    return REFUSED;
  }

  mkdirSync(out, { recursive: true });
  for (const file of files) checkOutput(file, options.force);
  for (const [i, file] of files.entries())
    writeOutput(file, Buffer.from(exportScenario(variants[i]!, file, now)), options.force);
  const metrics = `answered, %,latency p${proposed.tariff === undefined || !showsBills ? '' : ',monthly bill'}`;
  return compareScenarios(files, {
    ...options,
    out,
    metrics,
    origin: {
      names: NAMES.map((name) => `the ${name} setup`),
      warnings: [
        ...listStoppedModels(proposed),
        ...(proposed.tariff !== undefined && shortSample !== null
          ? [`The bills in this study are no forecast, because ${shortSample}.`]
          : []),
        ...warnings,
        ...listAssumptions(proposed),
      ],
      command: ['compare', ...files, '--seeds', options.seeds!, '--metrics', metrics],
    },
  });
}

/** If a council evicts this cluster, the other members suspend their peerings with it. */
function expandEviction(log: DecisionLog, change: Change): Change[] {
  if (!log.isCouncil || CHANGES[change.what] !== 'peering' || change.name !== log.genesis.cluster)
    return [change];
  return otherMembersOf(log).map((name) => ({ ...change, name }));
}

/** The other clusters of a council, or none for a cluster's own log. */
function otherMembersOf({ isCouncil, genesis, archive }: DecisionLog): string[] {
  const seats = isCouncil ? archive!.chain.rules.seats : [];
  return seats.map(({ place }) => place).filter((place) => place !== genesis.cluster);
}

function isOverridden({ archive, wallUs }: DecisionLog, change: Change): boolean {
  const key = CHANGES[change.what] === 'limit' ? `parameter ${change.name.split('.')[0]}` : keyOf(change);
  return (
    typeof rulesAt(archive!.chain, archive!.chain.effects, wallUs).effects.get(key)?.change.value === 'number'
  );
}

function billingOf({ tariffs, records, wallUs }: LedgerReport): Pick<WhatIf, 'tariff' | 'accounts'> {
  const tariff = findTariff(tariffs, wallUs);
  const open = [...(records?.subscriptions.keys() ?? [])].flatMap(
    (one) => subscriptionAt(records!, one, wallUs) ?? [],
  );
  const count = Math.max(1, open.length);
  const prepaidTokens = sumOf(open.map((one) => one.prepaidTokens)) / count;
  return { accounts: { count, prepaidTokens }, ...(tariff === null ? {} : { tariff }) };
}

function isApprovalInUse({ members, partners }: WhatIf, { what, name, value }: Change): boolean {
  const served = [...members.flatMap(({ models }) => models), ...partners.flatMap(({ imports }) => imports)];
  return CHANGES[what] === 'model' && value === 1 && served.some((model) => name.startsWith(`${model}@`));
}

/** Returns the reason why the load cannot be extended to a month, or null. One gateway's burst would dominate the bill. */
function findShortSample({ demands }: WhatIf): string | null {
  const spanUs = Math.min(...demands.map(({ count, meanGapUs }) => count * meanGapUs));
  if (spanUs >= MIN_BILLED_US) return null;
  return `a gateway's requests cover only ${describeSpan(spanUs)}, and a monthly bill needs ${describeSpan(MIN_BILLED_US)}`;
}

function describeSpan(us: number): string {
  return describeDuration(Math.ceil(us / 1e6) * 1e6);
}

function listStoppedModels({ withdrawn = [], demands }: WhatIf): string[] {
  const total = counted(sumOf(demands.map(({ count }) => count)), 'request');
  return groupBy(withdrawn, ({ model }) => model).map((group) => {
    const { model } = group[0]!;
    const clusters = [...new Set(group.map(({ cluster }) => cluster))].sort().join(', ');
    const asked = sumOf(demands.map((one) => (one.model === model ? one.count : 0)));
    return escapeControls(
      `${clusters} would stop serving ${model}, which ${formatNumber(asked)} of the last ${total} asked for.`,
    );
  });
}

function listAssumptions({ cluster, demands, members, tariff, accounts, withdrawn }: WhatIf): string[] {
  const requests = counted(sumOf(demands.map(({ count }) => count)), 'request');
  const spanUs = Math.max(...demands.map(({ count, meanGapUs }) => count * meanGapUs));
  const silent = members.filter(({ source }) => source !== 'self').map(({ name }) => escapeControls(name));
  return [
    `The load repeats the last ${requests} of this cluster's users, which arrived within ${describeSpan(spanUs)}.`,
    tariff === undefined
      ? 'There are no bills, because the cluster has no tariff.'
      : `The monthly bill assumes this load day and night, shared equally by ${counted(accounts!.count, 'account')}, and leaves out storage. Demand does not respond to prices.`,
    ...(withdrawn?.some((one) => one.cluster !== cluster)
      ? ["The council's other members are assumed to withdraw the model, but each can override the decision."]
      : []),
    ...(silent.length === 0 ? [] : [`No measurements came from ${silent.join(', ')}.`]),
  ];
}
