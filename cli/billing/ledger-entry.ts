/** Opens an operator's session with the cluster's ledger. */
import type { Parameters } from '../../core/schema/parameters.ts';
import { LiveIds, readIdentity } from '../../live/base/identity.ts';
import { Caller } from '../../live/client/caller.ts';
import type { DecisionLog } from '../../live/client/decision-log.ts';
import { namesOf, readLedger, type LedgerReport } from '../../live/client/ledger-client.ts';
import { Treasurer } from '../../live/client/treasurer.ts';
import { ClusterClient, keyFolder, type ClusterOptions } from '../connection/cluster-client.ts';
import { entryKeeperOf } from '../connection/key-folder.ts';
import type { NamedAccounts } from './account-names.ts';
import { warnIfIncomplete } from './incomplete.ts';
import { describeDocument, entryId } from './ledger-format.ts';
import { escapeControls, printLine } from '../terminal/lines.ts';

const CHECK_GATEWAY =
  'Try again in a minute. If this persists, run `watershed node status` on that gateway: if running members refuse it, entries made through it may never reach the cluster.';
/** For `withLedger`: includes every charge so far, which balances need. */
export const ALL_CHARGES = Number.MAX_SAFE_INTEGER;

export interface Session extends NamedAccounts {
  readonly log: DecisionLog;
  readonly ids: LiveIds;
  readonly caller: Caller;
  readonly ledger: LedgerReport;
  readonly parameters: Parameters;
  readonly treasurer: Treasurer;
  /** The operator's key folder. */
  readonly folder: string;
  /** The names of present and removed nodes, by id. */
  readonly nodeNames: Readonly<Record<string, string | undefined>>;
  /** The cluster's gateways, starting with the chosen node if it is one. */
  readonly gatewayUrls: readonly string[];
}

/** `act` may return an exit code. With `asOfUs`, the ledger has each account's charges up to that time. */
export async function withLedger(
  where: ClusterOptions,
  act: (session: Session) => Promise<number | void>,
  asOfUs?: number,
  ids = new LiveIds([]),
): Promise<number> {
  const at = new ClusterClient(where);
  const { url, log, json } = await at.read(ids);
  const folder = keyFolder(where, log.genesis.cluster);
  const identity = readIdentity(folder);
  const gatewayUrls = at.nodesOf('gateway');
  const ledger = await readLedger(gatewayUrls, identity, ids, asOfUs);
  warnIfIncomplete(ledger, 'The ledger', CHECK_GATEWAY);
  const caller = await Caller.open(url, identity, ids);
  const treasurer = new Treasurer(caller, log, ledger.genesis, entryKeeperOf(folder, ledger.genesis, ids));
  try {
    // Read the getter first, so that "not an operator's key" is reported before any other error.
    void treasurer.operator;
    const names = namesOf(ledger, ids);
    const parameters = json['inForce'] as Parameters;
    const nodeNames = (json['names'] ?? {}) as Session['nodeNames'];
    const session = {
      log,
      ids,
      names,
      nodeNames,
      caller,
      ledger,
      treasurer,
      folder,
      gatewayUrls,
      parameters,
    };
    return (await act(session)) ?? 0;
  } finally {
    caller.close();
  }
}

export interface OutOptions {
  readonly out?: string;
  readonly force?: boolean;
}

/** When a command is repeated, prints the ledger entry that its first run made. */
export function printKnownEntry(session: Session, name: string): void {
  const { ledger } = session;
  printLine(
    `Already entered in ${escapeControls(ledger.cluster)} as ${entryId(name)}, so nothing has changed:`,
  );
  for (const line of describeDocument(session, ledger.documents.get(name)!)) printLine(`  ${line}`);
}
