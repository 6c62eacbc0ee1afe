import { didYouMean } from '../../../core/kernel/did-you-mean.ts';
import type { SourcePath } from '../../../formats/source.ts';
import { BUILT_INS } from '../../extensions/built-ins.ts';
import type { ResolvedUse } from '../../extensions/definition.ts';
import { resolveExtensionUse } from '../base/extension-use.ts';
import type { Problems } from '../problems.ts';
import type { WrittenAggregate } from './aggregate-schema.ts';

/** The parameters of built-in behaviours in which a number above 1 means that the percent sign is missing. */
const SHARES = ['target', 'base', 'loss', 'returning', 'tolerance'];

const BEHAVIOURS = {
  use: ['useBehaviours', 'willingness-to-pay'],
  churn: ['churnBehaviours', 'dissatisfaction'],
  investment: ['investmentBehaviours', 'headroom'],
  opinion: ['opinionBehaviours', 'retrospective'],
  divestment: ['divestmentBehaviours', 'none'],
  insolvency: ['insolvencyBehaviours', 'none'],
  exit: ['exitBehaviours', 'none'],
} as const;

export type BehaviourKey = keyof typeof BEHAVIOURS;

/** Resolves one behaviour of the map at `place`, which is the `aggregate` section or one of its groups. */
export function resolveBehaviour(
  key: BehaviourKey,
  written: Pick<WrittenAggregate, BehaviourKey>,
  place: SourcePath,
  problems: Problems,
): ResolvedUse {
  const [kind, usual] = BEHAVIOURS[key];
  const given = written[key] ?? usual;
  const use = resolveExtensionUse(kind, given, place.at(key), problems);
  for (const [name, value] of Object.entries(Object.hasOwn(BUILT_INS[kind], use.name) ? use.parameters : {}))
    if (typeof value === 'number' && value < 0)
      problems.add(place.at(key, name), `${name} is ${value}`, 'a number of at least 0');
    else if (SHARES.includes(name) && Number(value) > 1 && typeof given === 'object' && given[name] === value)
      problems.add(
        place.at(key, name),
        `${name} is ${value}`,
        'a percentage, or a number from 0 to 1',
        didYouMean(`${value}%`),
      );
  return use;
}
