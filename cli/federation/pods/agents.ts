/** The `watershed pod` subcommands that start, list and stop agents. */
import { fieldsOf } from '../../../live/base/json-shape.ts';
import type { PodAgents, AgentDetails, AgentStatus } from '../../../live/client/pod-agents.ts';
import type { PodOwner } from '../../../live/client/pod-owner.ts';
import type { PodRecords } from '../../../live/client/pod-records.ts';
import { escapeControls } from '../../terminal/lines.ts';
import type { PodLog } from '../../../live/client/pod-log.ts';
import { readJsonInput } from '../../terminal/files.ts';
import { EXIT_TEMPORARY_FAILURE, UsageError } from '../../terminal/usage.ts';
import { explain } from '../../../core/wording/reason.ts';
import { printJson } from '../../terminal/json.ts';
import { refreshName } from './library.ts';
import { reasonOfJson } from '../../../core/wording/reason-shape.ts';

/** Starts the agent described in a file, which refers to pods by the owner's names for them. */
export async function startAgentFromFile(
  owner: PodOwner,
  agents: PodAgents,
  records: PodRecords,
  log: PodLog,
  file: string,
  key: string | undefined,
): Promise<number> {
  const { order, pods } = await readOrder(owner, records, file);
  const begun = await agents.begin(order, key);
  console.log(lineOf(begun));
  if (begun.consent !== null) console.log(`it may read your pods under consent ${begun.consent}`);
  // Each step adds a receipt to each of its pods, so move older receipts off the hosts to make room.
  for (const number of pods) await log.makeRoom(number);
  return 0;
}

export async function showAgents(
  agents: PodAgents,
  records: PodRecords,
  agent: string | undefined,
  json: boolean,
): Promise<number> {
  if (agent !== undefined) {
    const details = await agents.look(checked(agent));
    if (json) printJson(details);
    else showAgent(records, details);
    return 0;
  }
  const { agents: found, silent } = await agents.list();
  if (json) printJson({ agents: found, unreachable: silent });
  else if (found.length + silent.length === 0) console.log('you have no agents');
  else for (const agent of found) console.log(lineOf(agent));
  if (silent.length > 0) console.error(`no answer from ${silent.join(', ')}`);
  return silent.length > 0 && found.length === 0 ? EXIT_TEMPORARY_FAILURE : 0;
}

export async function stopAgent(agents: PodAgents, agent: string, isRevoked: boolean): Promise<number> {
  console.log(lineOf(await agents.stop(checked(agent), isRevoked)));
  return 0;
}

/** Validates an agent id, which becomes part of a URL path. */
function checked(agent: string): string {
  if (/^\w[\w.:-]*$/.test(agent)) return agent;
  throw new UsageError(`${JSON.stringify(agent)} is not an agent id; watershed pod agents lists them`);
}

function showAgent(records: PodRecords, look: AgentDetails): void {
  console.log(lineOf(look));
  for (const { step, pod, consent } of look.used) {
    const name = records.pods.find(({ number }) => number === pod.number)?.name ?? `pod ${pod.number}`;
    console.log(`  step ${step} read ${name} under consent ${consent}`);
  }
  for (const result of look.results) console.log(JSON.stringify(result));
}

function lineOf({ agent, state, detail, reason, step, steps, host }: AgentStatus): string {
  const why = detail === undefined ? '' : `: ${escapeControls(explain(reasonOfJson(detail, reason)))}`;
  return `${agent}  ${state}, ${step} of ${steps} steps, at ${host}${why}`;
}

function podNamesOf(step: unknown): string[] | undefined {
  const pods = (step as { pods?: unknown } | null)?.pods;
  return Array.isArray(pods) ? pods.map(String) : undefined;
}

/** Reads an agent request and replaces pod names with numbers. `regions` defaults to the first pod's home region. */
async function readOrder(
  owner: PodOwner,
  records: PodRecords,
  file: string,
): Promise<{ readonly order: unknown; readonly pods: ReadonlySet<number> }> {
  const order = fieldsOf(readJsonInput(file), file);
  const { steps } = order;
  const given = new Set<number>();
  if (!Array.isArray(steps)) return { order, pods: given };
  for (const name of new Set(steps.flatMap((step) => podNamesOf(step) ?? [])))
    await refreshName(owner, records, name);
  const homes: string[] = [];
  const numbered = (steps as unknown[]).map((step) => {
    const found = podNamesOf(step)?.map((name) => records.find(name));
    if (found === undefined) return step;
    homes.push(...found.map(({ policy }) => policy.terms.homeRegion));
    for (const { number } of found) given.add(number);
    return { ...(step as object), pods: found.map(({ number }) => number) };
  });
  const regions = homes.length > 0 ? { regions: homes.slice(0, 1) } : {};
  return { order: { ...regions, ...order, steps: numbered }, pods: given };
}
