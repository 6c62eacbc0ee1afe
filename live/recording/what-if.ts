/** Applies a proposal's changes to a survey, and explains those that a scenario cannot express. */
import type { Tariff } from '../../core/economy/ledger/documents.ts';
import { CHANGES, type Change } from '../../core/governance/documents/changes.ts';
import { clampToLimit } from '../../core/governance/rules/effects.ts';
import { DEFAULT_PARAMETERS, type ParameterName, type Parameters } from '../../core/schema/parameters.ts';
import type { DecisionLog } from '../client/decision-log.ts';
import { requiresApproval } from '../client/model-approvals.ts';
import { ExportLayout } from './export-layout.ts';
import type { Survey } from './survey.ts';

/** A survey and its alterations. All measurements stay, so that both scenarios of a pair get the same sites and speeds. */
export interface WhatIf extends Survey {
  readonly suspended?: readonly string[];
  /** Node ids. */
  readonly removed?: readonly string[];
  /** The models that a cluster no longer serves to the surveyed cluster's users. */
  readonly withdrawn?: readonly { readonly cluster: string; readonly model: string }[];
  readonly tariff?: Tariff;
  /** The number of open accounts, and their mean allowance. */
  readonly accounts?: { readonly count: number; readonly prepaidTokens: number };
}

export interface ChangeContext extends Pick<DecisionLog, 'ids' | 'tariffs'> {
  /** The parameters before any decision. */
  readonly configured: Parameters;
  /** The clusters that would apply the change. */
  readonly bound: readonly string[];
  /** Returns the models that would have an approved version in a cluster if the whole proposal passed. */
  approvedIn(cluster: string): readonly string[];
}

const OVERRIDDEN = "this cluster's own decision takes precedence";

/** Returns the changed federation, or the reason why the change cannot be modelled. */
export function applyChange(before: WhatIf, change: Change, context: ChangeContext): WhatIf | string {
  const { name, value, subject } = change;
  const what = CHANGES[change.what];
  if (requiresApproval(change)) return stopUnapproved(before, context);
  // Overriding a council's decision on a model does not stop the other members from applying it.
  if (!context.bound.includes(before.cluster) && what !== 'export' && what !== 'model') return OVERRIDDEN;
  if (what === 'parameter' || what === 'limit') return setParameter(before, change, context.configured);
  if (what === 'tariff') {
    const tariff = context.tariffs.get(name)?.tariff;
    return tariff === undefined ? 'this node does not have the proposed prices' : { ...before, tariff };
  }
  if (what === 'export')
    return value === 0
      ? stopExport(before, name, context.bound)
      : 'an export cannot be measured before it is in use';
  if (what !== 'peering' && what !== 'node' && what !== 'model')
    return 'the scenario has no operators, votes, attestations or model releases';
  if (value !== 0) return `a ${what} cannot be measured before it is in use`;
  if (what === 'node') return removeNode(before, context.ids.idOf(subject!));
  if (what === 'model') return banModel(before, name, context.bound);
  return before.partners.some(({ cluster }) => cluster === name)
    ? { ...before, suspended: [...(before.suspended ?? []), name] }
    : 'no bridge reports that peering';
}

function setParameter(before: WhatIf, change: Change, configured: Parameters): WhatIf | string {
  const name = change.name.split('.')[0] as ParameterName;
  if (!Object.hasOwn(DEFAULT_PARAMETERS, name)) return 'this release does not know the parameter';
  const current = before.parameters[name] ?? DEFAULT_PARAMETERS[name];
  const isLimit = CHANGES[change.what] === 'limit' && change.value !== null;
  const value = isLimit ? clampToLimit(change, current) : (change.value ?? configured[name]);
  if (value === current) return 'the value stays as it is';
  if (name === 'modelApproval') return 'a model cannot be measured before it is in use';
  return { ...before, parameters: { ...before.parameters, [name]: value } };
}

function removeNode(before: WhatIf, id: string): WhatIf | string {
  const node = before.members.find((one) => one.id === id);
  if (node === undefined) return 'the node is not a current member';
  const removed = [...(before.removed ?? []), id];
  const left = before.members.filter((one) => !removed.includes(one.id)).flatMap(({ types }) => types);
  const lost = node.types.filter((type) => !left.includes(type));
  const needed = lost.find((type) => type === 'gateway' || type === 'index');
  if (needed !== undefined) return `it is the last ${needed} node, and the cluster cannot work without one`;
  const suspended = lost.includes('bridge')
    ? before.partners.map(({ cluster }) => cluster)
    : before.suspended;
  return { ...before, removed, suspended: suspended ?? [] };
}

function stopExport(before: WhatIf, model: string, bound: readonly string[]): WhatIf | string {
  const others = bound.filter((cluster) => cluster !== before.cluster);
  return (
    withdraw(before, model, others) ??
    'it stops no import of this cluster, and the requests of other clusters are not measured here'
  );
}

function banModel(before: WhatIf, version: string, bound: readonly string[]): WhatIf | string {
  const model = /^(.*)@local$/.exec(version)?.[1];
  if (model === undefined) return 'the scenario does not distinguish the versions of a published model';
  return (
    withdraw(before, model, bound) ??
    (bound.includes(before.cluster) ? 'no member runs that model' : OVERRIDDEN)
  );
}

function stopUnapproved(before: WhatIf, { bound, approvedIn }: ChangeContext): WhatIf | string {
  const layout = new ExportLayout(before);
  const added = bound.flatMap((cluster) => {
    const approved = approvedIn(cluster);
    return [...new Set(layout.nodesOf(cluster).flatMap(({ models }) => models))]
      .filter((model) => !approved.includes(model))
      .map((model) => ({ cluster, model }));
  });
  if (added.length > 0) return { ...before, withdrawn: [...(before.withdrawn ?? []), ...added] };
  return bound.includes(before.cluster) ? 'every model in use has an approved version' : OVERRIDDEN;
}

/** Returns null if none of the clusters serves the model. */
function withdraw(before: WhatIf, model: string, clusters: readonly string[]): WhatIf | null {
  const layout = new ExportLayout(before);
  const added = clusters
    .filter((cluster) => layout.nodesOf(cluster).some(({ models }) => models.includes(model)))
    .map((cluster) => ({ cluster, model }));
  return added.length === 0 ? null : { ...before, withdrawn: [...(before.withdrawn ?? []), ...added] };
}
