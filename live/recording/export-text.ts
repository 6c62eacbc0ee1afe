/** Writes the values, sections and comments of an exported scenario. */
import type { Tariff } from '../../core/economy/ledger/documents.ts';
import { NEVER_US } from '../../core/kernel/time.ts';
import { PARAMETERS, type ParameterName } from '../../core/schema/parameters.ts';
import { writeAmount, writeDuration, writeShare } from '../../formats/write-quantities.ts';
import { keyOfParameter } from '../../sim/scenario/base/parameters-schema.ts';
import type { WhatIf } from './what-if.ts';

const COLUMNS = 98;

export function writeBills({ tariff, accounts }: WhatIf): string[] {
  if (tariff === undefined || accounts === undefined) return [];
  return section('bills', [
    `accounts: ${accounts.count}`,
    `prepaid: ${clamp(accounts.prepaidTokens, 0, 1e9)}`,
    `fixed: ${writeAmount(tariff.fixedMicros, currencyCodeOf(tariff))}`,
    `lifeline: ${tariff.lifelineRequests}`,
    ...writeBlocks(tariff),
  ]);
}

/** Scenarios accept only three letters, so a cluster's own currency name becomes OWN. */
export function currencyCodeOf({ currency }: Pick<Tariff, 'currency'>): string {
  return /^[A-Z]{3}$/.test(currency) ? currency : 'OWN';
}

export function writeBlocks(tariff: Pick<Tariff, 'blocks' | 'currency'>): string[] {
  const tiers = tariff.blocks.length > 0 ? tariff.blocks : [{ upToTokens: NEVER_US, microsPerThousand: 0 }];
  const blocks = tiers.map(({ upToTokens, microsPerThousand }, i) => {
    const limit = i === tiers.length - 1 ? '' : `upTo: ${upToTokens}, `;
    return `- { ${limit}price: ${writeAmount(microsPerThousand, currencyCodeOf(tariff))} }`;
  });
  return section('blocks', blocks);
}

export function writeParameter(name: ParameterName, value: number): string {
  const { unit } = PARAMETERS[name];
  return `${keyOfParameter(name)}: ${unit === 'us' ? writeDuration(value) : unit === 'ppm' ? writeShare(value) : value}`;
}

export function writeModel(name: string): string {
  const steps = name.toLowerCase().split('/');
  return quote(
    steps.map((step) => step.replace(/[^a-z0-9._-]+/g, '-').replace(/^(?![a-z0-9])/, 'x')).join('/'),
  );
}

/** Quotes a cleaned name if YAML would read it as a number, a boolean or null. */
export function quote(name: string): string {
  return /^(true|false|null|[^a-z].*)$/.test(name) ? `"${name}"` : name;
}

/** Rounds to three digits, and to at least 10 µs. */
export function writeTime(us: number): string {
  return writeDuration(Math.round(Number(us.toPrecision(3)) / 10) * 10);
}

export function clamp(value: number, least: number, most: number): number {
  return Math.min(most, Math.max(least, Math.round(value)));
}

export function list(items: readonly string[]): string {
  return `[${items.join(', ')}]`;
}

export function longList(key: string, items: readonly string[]): string[] {
  const line = `${key}: ${list(items)}`;
  return line.length + 4 <= COLUMNS ? [line] : section(key, wrap(list(items), COLUMNS - 6));
}

export function section(key: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [`${key}:`, ...indent(lines)];
}

export function indent(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}

export function comment(...paragraphs: readonly string[]): string[] {
  return paragraphs.flatMap((text) => wrap(text, COLUMNS - 2)).map((line) => `# ${line}`);
}

export function wrap(text: string, width: number): string[] {
  return text.match(new RegExp(`\\S.{0,${width - 1}}(?= |$)|\\S+`, 'g')) ?? [];
}
