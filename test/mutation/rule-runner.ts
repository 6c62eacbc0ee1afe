import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { readSource, ROOT } from '../support/repository.ts';
import type { Outcome } from './catalogue.ts';
import { addExecutionMark } from './execution-mark.ts';
import { runMocha, type RunResult } from './mocha-run.ts';
import { applyMutation, type Mutation } from './patch.ts';
import { patternOfId, type Rule } from './rules.ts';

/** Stops tests that hang. It is elapsed time, because such tests may use no CPU. */
const RUN_LIMIT_MS = 300_000;

const LOADER = JSON.stringify(new URL('./loader.mjs', import.meta.url).href);
const REGISTER = `import { register } from "node:module"; register(${LOADER});`;

/** Runs a rule's tests against one mutation at a time. */
export class RuleRunner {
  private readonly scratch: string;
  /** Ids of the rules whose tests have passed on the unmodified code. */
  private readonly verified = new Set<string>();

  constructor(scratch: string) {
    this.scratch = scratch;
  }

  /** A mutation is detected if it was executed and a test failed. Throws if the mutation cannot be tested. */
  async run(rule: Rule, mutation: Mutation): Promise<Outcome> {
    const source = join(this.scratch, 'source');
    const mark = join(this.scratch, 'executed');
    writeFileSync(source, addExecutionMark(applyMutation(readSource(mutation.file), mutation)));
    rmSync(mark, { force: true });
    if (!this.verified.has(rule.id)) await this.verify(rule);
    const { failed } = await this.runTests(rule, {
      NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --import=data:text/javascript,${encodeURIComponent(REGISTER)}`,
      MUTATION_URL: pathToFileURL(join(ROOT, mutation.file)).href,
      MUTATION_SOURCE: source,
      MUTATION_MARK: mark,
    });
    if (!existsSync(mark)) return { status: 'missed', details: ['the mutated code never ran'] };
    if (failed.length === 0) return { status: 'missed', details: ['the tests still pass'] };
    return { status: 'detected', details: [failed[0].title] };
  }

  private async verify(rule: Rule): Promise<void> {
    const { passed, failed } = await this.runTests(rule, {});
    if (failed.length > 0) throw new Error(`a test fails without the mutation: ${failed[0].title}`);
    for (const { file } of rule.tests)
      if (!passed.some((test) => test.file === file)) throw new Error(`no test of ${rule.id} ran in ${file}`);
    this.verified.add(rule.id);
  }

  private async runTests({ id, tests }: Rule, environment: Record<string, string>): Promise<RunResult> {
    const resultPath = join(this.scratch, 'result.json');
    rmSync(resultPath, { force: true });
    const files = [...new Set(tests.map(({ file }) => file))];
    const result = await runMocha({
      root: ROOT,
      files,
      pattern: patternOfId(id),
      resultPath,
      environment,
      limitMs: RUN_LIMIT_MS,
    });
    if (result.error !== null) throw new Error(result.error);
    return result;
  }
}
