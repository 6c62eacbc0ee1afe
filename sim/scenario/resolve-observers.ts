import type { ResolvedUse } from '../extensions/definition.ts';
import { KINDS } from '../extensions/kinds.ts';
import { listDefinitions } from '../extensions/registry.ts';
import { resolveExtensionUse, extensionUseField } from './base/extension-use.ts';
import type { Problems } from './problems.ts';
import type { ResolvedScenario } from './resolved.ts';
import type { SectionReader } from './sections.ts';

export const observerSchema = extensionUseField('A name, or a map of name and parameters.');

/** Lists all metrics and invariants of the extensions. The scenario names one only to require it or to set parameters. */
export function resolveObservers(
  reader: SectionReader,
  problems: Problems,
): Pick<ResolvedScenario, 'metrics' | 'invariants'> {
  const resolved: { metrics?: ResolvedUse[]; invariants?: ResolvedUse[] } = {};
  for (const kind of ['metrics', 'invariants'] as const) {
    const named = new Map<string, ResolvedUse>();
    for (const { value, place } of reader.listed(kind, observerSchema)) {
      if (value === null) continue;
      const use = resolveExtensionUse(kind, value, place, problems);
      if (named.has(use.name))
        problems.add(place, `${use.name} is listed twice`, `each ${KINDS[kind].label} once`);
      named.set(use.name, use);
    }
    const all = listDefinitions(problems, kind).map(
      ({ name, definition }) => named.get(name) ?? { name, parameters: { ...definition.parameters } },
    );
    if (all.length > 0) resolved[kind] = all;
  }
  return resolved;
}
