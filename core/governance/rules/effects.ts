import {
  addedField,
  flag,
  integer,
  list,
  optional,
  peer,
  record,
  text,
  upTo,
  type Of,
} from '../../kernel/shape.ts';
import { MAX_OPERATORS } from '../../schema/admission-documents.ts';
import { withOperatorTerms } from '../../trust/genesis.ts';
import { withCapabilities } from '../../schema/capabilities.ts';
import type { NodeConfig } from '../../schema/config.ts';
import { PARAMETERS, type ParameterName } from '../../schema/parameters.ts';
import type { Chain } from '../log/chain.ts';
import { CHANGES, type ChangeName } from '../documents/changes.ts';
import { rulesAt, type Effect } from './rules.ts';
import { type Peer } from '../../kernel/peers.ts';
import { NEVER_US } from '../../kernel/time.ts';

/** Maximum settings that decisions can have in force at once. */
const MAX_SETTLED = 1_024;
/** Maximum operator sets remembered. Anything signed by an older set has long expired. */
const MAX_TERMS = 256;

const settledShape = record({
  what: upTo(CHANGES.length - 1),
  name: text(256),
  value: optional(integer),
  /** Hash of the log entry that made the decision. */
  decision: text(128),
  fromWallUs: integer,
});
export type DecidedSetting = Readonly<Of<typeof settledShape>>;

/** The decisions in force for a node, valid until `untilWallUs` (R8.2-6). */
export const activeEffectsShape = record({
  settled: list(settledShape, MAX_SETTLED),
  /** The history of operator sets that may admit nodes. The last one is current. */
  terms: list(
    record({ fromWallUs: integer, operators: list(peer, MAX_OPERATORS), threshold: integer }),
    MAX_TERMS,
  ),
  removedNodes: list(peer, MAX_SETTLED),
  untilWallUs: integer,
  /** The keys that were named or dismissed as attestors, publishers or auditors. Null if there are none. */
  roles: addedField(list(record({ what: upTo(CHANGES.length - 1), key: peer, isHeld: flag }), MAX_SETTLED)),
  /** The node removals that have taken effect, oldest first, including those that have ended. Null if there are none. */
  removals: addedField(list(record({ node: peer, fromWallUs: integer }), MAX_SETTLED)),
});
export type ActiveEffects = Readonly<Of<typeof activeEffectsShape>>;

export function findActiveEffects(chain: Chain, wallUs: number): ActiveEffects {
  const { effects, untilWallUs } = rulesAt(chain, chain.effects, wallUs);
  const all = [...effects.values()];
  const settled = all
    .filter(({ change }) => change.subject === null || CHANGES[change.what] === 'join')
    .map(({ change: { what, name, value }, decision, fromWallUs }) => ({
      what,
      name,
      value,
      decision,
      fromWallUs,
    }))
    .sort((left, right) => left.what - right.what || (left.name < right.name ? -1 : 1));

  const removedNodes = all.flatMap(({ change: { what, subject, value } }) =>
    CHANGES[what] === 'node' && value === 0 ? [subject!] : [],
  );
  const roles = all.flatMap(({ change: { what, subject, value } }) =>
    ['attestor', 'publisher', 'auditor'].includes(CHANGES[what])
      ? [{ what, key: subject!, isHeld: value === 1 }]
      : [],
  );
  const removals = chain.effects.flatMap(({ change: { what, subject, value }, fromWallUs }) =>
    CHANGES[what] === 'node' && value === 0 && fromWallUs <= wallUs ? [{ node: subject!, fromWallUs }] : [],
  );

  return {
    settled,
    terms: termsUntil(chain, wallUs),
    removedNodes,
    untilWallUs,
    roles: roles.length === 0 ? null : roles,
    removals: removals.length === 0 ? null : removals.slice(-MAX_SETTLED),
  };
}

export function effectsAt(archive: { readonly chain: Chain } | null, wallUs: number): Effect[] {
  return archive === null ? [] : [...rulesAt(archive.chain, archive.chain.effects, wallUs).effects.values()];
}

/** Returns the attestors that decisions have appointed, either until a date or permanently. */
export function appointedAttestors(effects: readonly Effect[], term: 'temporary' | 'permanent'): Peer[] {
  return effects
    .filter(({ change }) => CHANGES[change.what] === 'attestor' && change.value === 1)
    .filter(({ untilWallUs }) => (untilWallUs === NEVER_US) === (term === 'permanent'))
    .map(({ change }) => change.subject!);
}

const OF_TERMS: readonly ChangeName[] = ['admit-operator', 'remove-operator', 'threshold'];
const OF_APPOINTED_SEATS: readonly ChangeName[] = ['cluster', 'seat', 'recall'];

function termsUntil(chain: Chain, wallUs: number): ActiveEffects['terms'] {
  const dates = new Set([0]);
  const kinds = chain.charter.council === null ? OF_TERMS : OF_APPOINTED_SEATS;
  for (const { change, fromWallUs, untilWallUs } of chain.effects)
    if (kinds.includes(CHANGES[change.what])) dates.add(fromWallUs).add(untilWallUs);
  return [...dates]
    .filter((date) => date <= wallUs)
    .sort((left, right) => left - right)
    .slice(-MAX_TERMS)
    .map((fromWallUs) => {
      const { seats, threshold } = rulesAt(chain, chain.effects, fromWallUs);
      return { fromWallUs, operators: seats.map(({ operator }) => operator), threshold };
    });
}

/** Returns the configuration overrides for these decisions. `sinceWallUs` is the date of the cluster's charter. */
export function configure(
  { settled, terms, removedNodes, roles, removals }: ActiveEffects,
  { genesis, parameters }: NodeConfig,
  sinceWallUs: number,
): Partial<NodeConfig> {
  const valuesOf = (change: ChangeName): Map<string, number> =>
    new Map(
      settled.flatMap(({ what, name, value }) =>
        CHANGES[what] === change && value !== null ? [[name, value]] : [],
      ),
    );
  const isOff = ([, value]: [string, number]): boolean => value === 0;
  const offOf = (change: ChangeName): string[] => [...valuesOf(change)].filter(isOff).map(([name]) => name);

  // Ignore parameters that only another release knows.
  const values = [...valuesOf('parameter')].filter(([name]) => Object.hasOwn(PARAMETERS, name));
  const tariffs = settled.filter(({ what }) => CHANGES[what] === 'tariff');
  const keysOf = (role: ChangeName): Map<Peer, boolean> =>
    new Map(
      (roles ?? []).flatMap(({ what, key, isHeld }) => (CHANGES[what] === role ? [[key, isHeld]] : [])),
    );
  const decided = {
    attestors: keysOf('attestor'),
    publishers: keysOf('publisher'),
    auditors: keysOf('auditor'),
    auditsSinceWallUs: settled.find(({ what, value }) => CHANGES[what] === 'audits' && value === 1)
      ?.fromWallUs,
    removals: new Map((removals ?? []).map(({ node, fromWallUs }) => [node, fromWallUs])),
    withheldModels: offOf('export'),
    suspendedClusters: offOf('peering'),
    versions: new Map([...valuesOf('model')].map(([id, value]) => [id, value === 1])),
    capabilities: [...valuesOf('protocol')].flatMap(([name, value]) => (value === 1 ? [name] : [])),
    tariffs: { sinceWallUs, fromWallUs: new Map(tariffs.map(({ name, fromWallUs }) => [name, fromWallUs])) },
  };

  const usual = withCapabilities(parameters, decided.capabilities);
  const inForce = { ...usual, ...Object.fromEntries(values) };
  const limits = settled.filter(({ what, value }) => CHANGES[what] === 'limit' && value !== null);
  for (const limit of limits) {
    const name = limit.name.split('.')[0] as ParameterName;
    const isDecided = values.some(([one]) => one === name);
    if (!isDecided && Object.hasOwn(PARAMETERS, name)) inForce[name] = clampToLimit(limit, inForce[name]);
  }

  const isFirst = terms.length === 1 && removedNodes.length === 0;
  return {
    parameters: values.length + limits.length === 0 ? usual : inForce,
    genesis: isFirst ? genesis : withOperatorTerms(genesis, terms, removedNodes),
    decided,
  };
}

export function clampToLimit({ name, value }: Pick<DecidedSetting, 'name' | 'value'>, of: number): number {
  return name.endsWith('.most') ? Math.min(of, value!) : Math.max(of, value!);
}
