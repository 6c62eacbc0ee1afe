/** The part of a study's page that says how its results were obtained. */
import { counted } from '../../figures/chart.ts';
import type { Factor, StudyData } from '../../figures/study-data.ts';
import { element } from '../elements.ts';
import { listOf, sectionOf, type Content } from './parts.ts';
import { formatFigure } from '../../../formats/quantity-text.ts';

const MAX_LISTED = 12;

/** Quotes a word for a POSIX shell. */
export function quote(word: string): string {
  return /^[\w./:@+=,%-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

function describeFactor({ path, levels }: Factor): Content {
  const values = levels
    .slice(0, MAX_LISTED)
    .map(({ value, label }) => (label === value ? value : `${label} is ${value}`));
  const rest = levels.length > MAX_LISTED ? `; and ${formatFigure(levels.length - MAX_LISTED)} more` : '';
  return element('span', '', element('code', '', path), `: ${values.join('; ')}${rest}`);
}

function describeSeeds({ seeds, precision }: StudyData): string {
  const range = `${seeds.from} to ${seeds.to}, the same for every variant.`;
  if (precision === undefined) return range;
  const { metric, width, maxSeeds, isReached } = precision;
  const target = `every interval of “${metric}” was at most ${width} wide`;
  return `${range} Seeds were added until ${isReached ? target : `the cap of ${maxSeeds}, or an interruption, before ${target}`}.`;
}

function describeIntervals({ variants }: StudyData): string {
  const methods = new Set(
    variants.flatMap(({ means, effects }) => [...means, ...effects].map((one) => one?.method)),
  );
  return [
    '95 % confidence intervals. Each run is one observation.',
    methods.has('t') ? "Method “t” is Student's t." : '',
    methods.has('bounded')
      ? 'Method “bounded” is distribution-free, and allows for rare extreme runs that these seeds missed.'
      : '',
    'The tables name the method of each interval. Intervals cover the variation between seeds, not errors of the model.',
  ].join(' ');
}

function describeTests({ comparisons: { count, alpha, metrics }, metrics: all }: StudyData): string {
  if (count === 0) return 'No differences were tested.';
  const which = metrics.length === all.length ? 'all metrics' : metrics.join('; ');
  return `${counted(count, 'paired test')} with Holm's correction, at a level of ${alpha * 100} %. The family covers ${which}.`;
}

export function assumptionsOf(study: StudyData): HTMLElement[] {
  const { scenarios, factors, fixed, checks, omissions = [], extensions, verdicts, command, build } = study;
  const entries: [string, Content][] = [
    [
      'Scenario',
      listOf(
        scenarios.map(
          ({ name, size }) => `${name}: ${size}${factors.length > 0 ? ' (in its first variant)' : ''}`,
        ),
      ),
    ],
    ['Varied settings', factors.length === 0 ? 'None' : listOf(factors.map(describeFactor))],
    [
      'Other overrides',
      fixed.length === 0 ? 'None' : listOf(fixed.map((pair) => element('code', '', pair.join('=')))),
    ],
    ['Seeds', describeSeeds(study)],
    ['Intervals', describeIntervals(study)],
    ['Tests', describeTests(study)],
    omissions.length > 0
      ? ['Fast mode', `Omitted: ${omissions.join('; ')}`]
      : [
          'Checks',
          checks === 'all' ? 'All invariants' : 'Guarantees; all or most internal checks were skipped',
        ],
    ['Verdicts', verdicts.map(([verdict, count]) => `${verdict}: ${counted(count, 'run')}`).join('; ')],
    [
      'Extensions',
      extensions.length === 0 ? 'None' : listOf(extensions.map(({ name, hash }) => `${name}, hash ${hash}`)),
    ],
    ['Watershed', `Build ${build}`],
  ];
  const terms = entries.flatMap(([term, value]) => [element('dt', '', term), element('dd', '', value)]);
  const reproduction =
    command === null
      ? [
          element(
            'p',
            '',
            'A program made this study with runStudy, so there is no command. Run that program again.',
          ),
        ]
      : [
          element(
            'p',
            '',
            `Run this with build ${build}, in the folder where the study was started. It needs the same input files.`,
          ),
          element('pre', '', ['watershed', ...command.map(quote)].join(' ')),
        ];
  const stored = element(
    'p',
    'muted',
    'The file study.json has the resolved scenario of every variant, and the digest of every run.',
  );
  const advice =
    study.missingScenarios === undefined
      ? [...reproduction, stored]
      : [element('p', '', study.missingScenarios)];
  return [
    sectionOf('assumptions', 'Assumptions', element('dl', 'card', ...terms)),
    sectionOf('reproduce', 'Reproducing the study', element('div', 'card', ...advice)),
  ];
}
