import { apiKeysIn, spentTokensOf } from '../../core/economy/api-keys/key-status.ts';
import { compareTexts } from '../../core/kernel/texts.ts';
import { hashDocument } from '../../core/kernel/document-codec.ts';
import { GONE } from '../../core/membership/affiliation.ts';
import type { Node } from '../../core/node/node-state.ts';
import { podMetadataShape } from '../../core/schema/pod-records.ts';

/** Facts by description. A null value means that the fact has not been written to disk yet. */
export type Facts = Map<string, string | null>;

/** Marks a partly downloaded model version. The disk may hold more or fewer chunks than the node has counted, or all of them. */
export const PARTLY_DOWNLOADED = 'a part';

/** Returns the parts of a node's state that must survive a crash. */
export function persistentFacts(node: Node): Facts {
  const facts: Facts = new Map();
  const { affiliation, config, given, index } = node;
  facts.set('whether it has left', String(affiliation?.leaving?.stage === GONE));
  facts.set('the admission expiry', String(affiliation?.certificate?.untilWallUs ?? 0));
  facts.set('the parameters in force', differencesOf(config.parameters, given.parameters));
  if (index !== null) facts.set('the equivocation evidence', listOf(index.evidence.keys()));
  addDecisions(facts, node);
  addMoney(facts, node);
  addAuthority(facts, node);
  addPods(facts, node);
  addModels(facts, node);
  addAgents(facts, node);
  return facts;
}

function listOf(items: Iterable<unknown>): string {
  return [...items].map(String).sort(compareTexts).join(' ');
}

function differencesOf(now: object, given: object): string {
  if (now === given) return '';
  const before = new Map(Object.entries(given));
  return listOf(
    Object.entries(now).flatMap(([name, value]) => (before.get(name) === value ? [] : `${name}=${value}`)),
  );
}

function addDecisions(facts: Facts, { features }: Node): void {
  for (const [place, { archive }] of features.governance?.scopes ?? []) {
    facts.set(`the decision log of ${place}`, archive.chain.head);
    facts.set(`the open documents of ${place}`, listOf(archive.open.keys()));
  }
}

function addAuthority(facts: Facts, node: Node): void {
  const { ruled, vouches } = node.config;
  facts.set('the vouches', listOf(vouches.map(({ signature }) => signature)));
  const { rulings, reports } = node.features.rulings ?? {};
  for (const subject of ruled?.keys() ?? [])
    facts.set(
      `the rulings on node ${subject}`,
      listOf(rulings!.get(subject)!.map(({ signature }) => signature)),
    );
  for (const [bridge, { demoted }] of reports ?? [])
    if (demoted.length > 0) facts.set(`the demotions that bridge ${bridge} reported`, listOf(demoted));
  for (const [id, key] of apiKeysIn(node)?.entries ?? []) {
    facts.set(`the revocation of API key ${id}`, key.revocation ?? 'none');
    facts.set(`the tokens of API key ${id}`, key.isDirty ? null : String(spentTokensOf(key)));
  }
}

function addMoney(facts: Facts, { features }: Node): void {
  const ledger = features.ledger;
  const usage = features.usage;
  const settlement = features.settlement;
  if (ledger !== null) facts.set('the ledger documents', listOf(ledger.documents.keys()));
  for (const [subscriber, { records }] of usage?.accounts ?? [])
    if (records > 0) facts.set(`the number of usage records of subscriber ${subscriber}`, String(records));
  for (const [account, { batches, statements, settled, remittances }] of settlement?.accounts ?? []) {
    if (batches.size + statements.length + remittances.size === 0) continue;
    const entries = [...batches].map(([name, batch]) => `${name}:${batch.entries.length}`);
    facts.set(`the usage entries of account ${account}`, listOf(entries));
    const items = [...settled.values()].flat(2).map(({ id }) => id);
    facts.set(
      `the settlements of account ${account}`,
      `${statements.length} ${listOf([...remittances.values()].map(({ signature }) => signature))} ${listOf(items)}`,
    );
  }
}

function addPods(facts: Facts, { pods, pure }: Node): void {
  for (const entry of pods?.entries.values() ?? []) {
    const { pod, metadata, copy, print, wanted, storing, queued, metadataSeq, storedMetadataSeq, counted } =
      entry;
    const isSaved =
      storing === 0 && queued.length === 0 && wanted === copy && metadataSeq === storedMetadataSeq;
    facts.set(`the metadata of pod ${pod}`, isSaved ? hashDocument(pure, podMetadataShape, metadata) : null);
    facts.set(`the replica of pod ${pod}`, isSaved ? print : null);
    const counts = counted.map(({ under, epoch, uses }) => `${under}/${epoch}/${uses}`);
    facts.set(
      `the access counts of pod ${pod}`,
      isSaved && metadata.deletion === null ? listOf(counts) : null,
    );
  }
}

function addModels(facts: Facts, { models }: Node): void {
  if (models === null) return;
  const { currents, held, registry, stocking, pull } = models;
  for (const [name, { id, previous, isTrial, isWanted }] of currents)
    facts.set(
      `the current version of ${name}`,
      `${id} ${isTrial ? `after ${previous}` : 'for good'} ${isWanted}`,
    );
  facts.set('the known model versions', listOf(registry.entries.keys()));
  for (const [name, { sequence }] of registry.channels) facts.set(`the channel of ${name}`, String(sequence));
  for (const [id, { isWhole }] of held) {
    const isComing = pull?.id === id || stocking.some((one) => one.id === id);
    facts.set(`the download state of ${id}`, isComing ? null : isWhole ? 'all' : PARTLY_DOWNLOADED);
  }
  facts.set('the withdrawn versions', listOf(registry.withdrawals.keys()));
  facts.set('the trial verdicts', listOf(registry.verdicts.keys()));
}

function addAgents(facts: Facts, { agents }: Node): void {
  for (const agent of agents?.agents.entries() ?? []) {
    const {
      origin,
      originBoot,
      n,
      isOnDisk,
      isChanged,
      storing,
      state,
      code,
      results,
      spentTokens,
      leftUs,
      desk,
    } = agent;
    const isSaved = isOnDisk && !isChanged && storing === 0;
    facts.set(
      `the state of agent ${origin} ${originBoot} ${n}`,
      isSaved ? `${state} ${code} ${results.length} ${spentTokens} ${leftUs} ${desk}` : null,
    );
  }
}
