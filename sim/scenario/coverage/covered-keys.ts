/**
 * The fields of a resolved scenario that aggregate mode accepts, by the section of the scenario file. Any other field
 * is refused unless it has its default value, so a new key cannot give a wrong result before it is listed here.
 */
import { TARIFF_PARAMETERS } from '../aggregate/resolved-aggregate.ts';

/** The fields that take effect, or only describe something. */
const IMPLEMENTED = {
  '': `format name about seed durationUs aggregate notes extensions parameters regions network models clusters
    assemblies nodes peerings workloads faults expectations warmUpUs`,
  parameters: `billingMonthUs billingDayUs debtDueUs debtNoticeUs debtToleratedPpm ${TARIFF_PARAMETERS.join(' ')}`,
  network: 'oneWayP95Us',
  models: 'name requiredMemoryBytes readTokensPerSecond writeTokensPerSecond requestUs source file moves',
  clusters: 'name label region exports operators governance economy today',
  'clusters.operators': 'count',
  nodes: `name cluster region types claimedTrust attestedTrust compute installedModels stockedModels wantedModels
    slots queueLimit isQueueElastic speedPpm profile modelProfiles accelerator gpus kvCapacity joinsUs leavesUs isAdmitted`,
  peerings: 'between exports fromUs untilUs price pays',
  'peerings.pays': 'sharePpm afterUs fromUs isByLevy',
  users: `cluster users fromUs untilUs meanGapUs gapQuantiles contextTokens generatedTokens bytesPerToken deadlineUs
    isPoisson asks streaming cancelWithinUs position group thinkUs members traits`,
  'users.asks': 'model weight minTrust allowedRegions',
  economy: `currency tariffs prepaidTokens people spending name fromUs announcedUs fixedMicros lifelineRequests blocks
    renewalPpm jobsPpm levyPpm cashMicros equalRevenue`,
  'economy.people': 'incomeMicros inequalityPpm spendsPpm worthMicros neverPpm closesPpm',
  'economy.spending': 'atUs everyUs untilUs purpose micros sharePpm microsPerThousand payee',
  governance: `name scope council members fromUs tiresPpm tellers people rule delegateLimit hasSafeguards tracks
    proposals memberAssembly`,
  'governance.council': 'clusters',
  'governance.people': 'operators are also behaviour votesPpm whom pays weight stake',
  'governance.tracks': `name decides discussionUs ballotUs quorumPpm yesPpm passPpm passUnheardPpm timelockUs lastsUs
    probationUs`,
  'governance.proposals': 'atUs by name track changes appeal position wantedBy unwantedBy everyUs when',
  faults: 'kind name atUs untilUs nodes toPpm from to bothWays more',
};

export type Section = keyof typeof IMPLEMENTED;

/**
 * The fields that get a note. They tune protocols that aggregate mode assumes to work, or select figures that it does
 * not report, and they change no demand, capacity, charge or ballot. `*` stands for all other fields of a section.
 */
const HARMLESS: Partial<Record<Section, string>> = {
  '': 'start startsWithinUs hasBoards hasSharedAccounts topology series publishers pods objective bills',
  parameters: '*',
  network: 'fixedPpm duplicatePpm',
  clusters: 'carbon seedClusters auditors detector',
  'clusters.operators': 'threshold termUs renewBeforeUs',
  nodes: `runBy defaultRegions podStorage publishedModels modelDiskBytes bandwidthBytesPerSecond costs
    approvedAfterUs isUnreachable power contextLimit prefixCache`,
  'peerings.pays': 'hasCorrections',
  users: 'gateway objective conversationsPpm retry resample prefixBlockTokens streamedPpm',
  economy: 'mistakesPpm storageMicros',
  'economy.people': 'latePpm',
  'economy.spending': 'isImport fairMicros signers',
  governance: 'lookUs replaceUs recoverUs',
  'governance.council': '*',
  'governance.people': 'everyUs commentsPpm movesUs',
  'governance.tracks': '*',
  'governance.proposals': 'majoritySigns isPermanent',
  faults: 'mustFire',
};

const wordSets = new Map<string, ReadonlySet<string>>();

/** Returns true if a list of words that spaces separate contains one. */
export function isListed(words: string, word: string): boolean {
  if (!wordSets.has(words)) wordSets.set(words, new Set(words.split(/\s+/)));
  return wordSets.get(words)!.has(word);
}

export function isImplemented(section: Section, field: string): boolean {
  return isListed(IMPLEMENTED[section], field);
}

export function isHarmless(section: Section, field: string): boolean {
  const words = HARMLESS[section] ?? '';
  return words === '*' || isListed(words, field);
}
