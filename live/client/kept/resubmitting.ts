/** Sends a node the decisions and ledger entries that a key folder has and the node lacks. */
import type { GovernanceDocument } from '../../../core/governance/documents/documents.ts';
import { Caller, CallFailed, readFrom } from '../caller.ts';
import { DecisionLog } from '../decision-log.ts';
import { submitDocument } from '../operator.ts';
import { FolderSync, type OperatorFolder, type ReadRoute } from './folder-sync.ts';
import { findMissingDocuments } from './kept-log.ts';

/** Brings the folder and the node at `url` up to date with each other. Returns true if the node got any decision. */
export async function syncWithNode(operator: OperatorFolder, url: string): Promise<boolean> {
  const caller = await Caller.open(url, operator.identity);
  const read: ReadRoute = (path) => readFrom(url, path, operator.identity, caller.card.id);
  const sync = new FolderSync(operator, String((await read('/v1/node'))['genesis']));
  const difference = await sync.compare(read);
  const readLog = async (): Promise<DecisionLog> =>
    new DecisionLog(await read('/v1/decisions'), caller.ids, caller.card.name);
  let missing: GovernanceDocument[] = [];
  if (!sync.hasSameLog(difference)) {
    const log = await readLog();
    missing = findMissingDocuments(operator.folder, log);
    for (const document of missing)
      await submitDocument(caller, document).catch((error: unknown) => {
        if (!(error instanceof CallFailed) || error.reason === null) throw error;
      });
    sync.keepLog(missing.length === 0 ? log : await readLog());
  }
  sync.keepEntries(difference);
  return missing.length > 0;
}
