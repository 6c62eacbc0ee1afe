/** Parses the shares in voting rules, which may be written as fractions, and warns about misleading percentages. */
import { MAJORITY_PPM, TWO_THIRDS_PPM, type Track } from '../core/governance/documents/tracks.ts';
import { SHARE } from './units.ts';

const MILLION = 1_000_000;
const THIRD_PPM = 333_333;

/** Includes every name that the commands and the dashboard print. */
const NAMED_SHARES = new Map([
  ['a quarter', 250_000],
  ['one quarter', 250_000],
  ['a third', THIRD_PPM],
  ['one third', THIRD_PPM],
  ['half', 500_000],
  ['more than half', MAJORITY_PPM],
  ['two thirds', TWO_THIRDS_PPM],
  ['three quarters', 750_000],
]);
const FRACTION = /^(\d{1,3}) ?\/ ?([1-9]\d{0,2})$/;

/** The usual spellings, for the JSON Schema. */
export const VOTE_SHARE_PATTERN = [
  SHARE.pattern.source,
  FRACTION.source,
  `^(${[...NAMED_SHARES.keys()].join('|')})$`,
].join('|');

/** Rewrites `2/3` or `two thirds` as a percentage, rounded down so that two votes of three suffice. Other text is unchanged. */
export function fractionToPercent(text: string): string {
  // NFKC turns ⅔ into 2⁄3, with a fraction slash.
  const plain = text
    .normalize('NFKC')
    .toLowerCase()
    .replace('⁄', '/')
    .replace(/(?<=\w)-/g, ' ');
  const [, above, below] = FRACTION.exec(plain) ?? [];
  const ppm =
    above === undefined ? NAMED_SHARES.get(plain) : Math.floor((Number(above) * MILLION) / Number(below));
  return ppm === undefined ? text : `${ppm / 10_000}%`;
}

/** A percentage just above one of these fractions was probably meant as that fraction. */
const NEAR_MISSES = [
  { fraction: '1/3', votes: '1 vote of 3', abovePpm: THIRD_PPM, mostPpm: 334_000 },
  { fraction: '2/3', votes: '2 votes of 3', abovePpm: TWO_THIRDS_PPM, mostPpm: 670_000 },
];

/** Returns warnings about a track's thresholds that probably differ from what their author meant. */
export function findShareWarnings({ name, quorumPpm, yesPpm, passPpm }: Track): string[] {
  const warnings = Object.entries({ quorum: quorumPpm, yes: yesPpm, passes: passPpm }).flatMap(
    ([word, ppm]) =>
      NEAR_MISSES.filter(({ abovePpm, mostPpm }) => ppm > abovePpm && ppm <= mostPpm).map(
        ({ fraction, votes }) =>
          `${name}.${word} is ${ppm / 10_000}%, so ${votes} would not be enough; write ${fraction} if it should be`,
      ),
  );
  if (passPpm === MILLION / 2)
    warnings.push(`${name}.passes is 50%, so a tie passes; write "more than half" if a tie should fail`);
  return warnings;
}
