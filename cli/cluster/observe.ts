/** `watershed cluster dashboard` and `watershed cluster export`. */
import { isLoopback } from '../../formats/host-check.ts';
import { readIdentity, type Identity } from '../../live/base/identity.ts';
import { readCard } from '../../live/client/caller.ts';
import { urlOf } from '../../live/net/link.ts';
import { createLogin, endLogins, fetchSurvey } from '../../live/recording/operator-calls.ts';
import { exportScenario } from '../../live/recording/scenario-export.ts';
import { LINK_MS } from '../../live/ops/sessions.ts';
import { MIN_ANSWERS } from '../../live/recording/traffic-log.ts';
import { findAnsweringGateway } from '../connection/answering-gateway.ts';
import { ClusterClient, keyFolder, type ClusterOptions } from '../connection/cluster-client.ts';
import { checkOutput, writeOutput } from '../terminal/files.ts';
import { printLine } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { counted } from '../../formats/quantity-text.ts';

export interface ObserveOptions extends ClusterOptions {
  readonly gateway?: string;
  readonly logout?: boolean;
  readonly force?: boolean;
}

export interface ExportOptions extends ObserveOptions {
  readonly members?: boolean;
  readonly month?: string;
}

export function dashboard(options: ObserveOptions): Promise<number> {
  return asOperator(options, async (url, operator) => {
    if (options.logout === true)
      return printLine(
        `Ended ${counted(await endLogins(url, operator), 'session or link', 'sessions or links')}.`,
      );
    const { protocol, hostname } = urlOf(url);
    if (protocol !== 'https:' && hostname !== 'localhost' && hostname !== '[::1]' && !isLoopback(hostname))
      throw new UsageError(
        `a login needs HTTPS, and ${url} is plain HTTP; use an HTTPS address, or an SSH tunnel to localhost`,
      );
    const link = await createLogin(url, operator);
    console.error(`Open this link within ${LINK_MS / 60_000} minutes. It works once, for anyone who has it.`);
    console.log(link);
  });
}

export function exportCluster(file: string, options: ExportOptions): Promise<number> {
  if (options.month !== undefined) throw new UsageError('--month requires --members');
  checkOutput(file, options.force);
  return asOperator(options, async (url, operator) => {
    const survey = await fetchSurvey(url, operator);
    writeOutput(file, Buffer.from(exportScenario(survey, file, new Date())), options.force);
    const { members, partners, demands } = survey;
    const requests = demands.reduce((sum, { count }) => sum + count, 0);
    printLine(
      `Wrote ${file}: ${counted(members.length, 'node')}, ${counted(partners.length, 'peered cluster')}, ${counted(requests, 'request')}.`,
    );
    const silent = members.filter(({ source }) => source !== 'self').map(({ name }) => name);
    if (silent.length > 0)
      printLine(`No measurements came from ${silent.join(', ')}; see the comments in the file.`);
    if (requests === 0)
      printLine(
        `The scenario has no users. Export it again after a gateway has answered ${MIN_ANSWERS} requests for one model.`,
      );
    printLine(`Simulate it with: watershed run ${file}`);
  });
}

/** Logins and surveys go to the addressed node directly, without a gateway's relay. */
export async function findNodeUrl(options: ObserveOptions): Promise<string> {
  if (options.gateway !== undefined && options.node !== undefined)
    throw new UsageError(
      "--node cannot be combined with --gateway here; give that node's own user port with --gateway",
    );
  if (options.gateway !== undefined) return urlOf(await findAnsweringGateway(options.gateway)).origin;
  return urlOf((await new ClusterClient(options).first()).url).origin;
}

/** Runs `act` at the first node that responds, and returns the exit code. */
async function asOperator(
  options: ObserveOptions,
  act: (url: string, operator: Identity) => Promise<void>,
): Promise<number> {
  const url = await findNodeUrl(options);
  await act(url, readIdentity(keyFolder(options, (await readCard(url)).cluster)));
  return 0;
}
