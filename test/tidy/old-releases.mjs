/** A lint rule that keeps knowledge of earlier releases in migrations/. */

const RELEASE_NUMBER = /(?<![\d.])0\.\d\.\d(?!\.?\d)/;
const EARLIER_RELEASE = /\b(earlier|older|old) releases?\b/i;

export const noOldReleases = {
  create: (context) => ({
    Program() {
      for (const [i, text] of context.sourceCode.lines.entries())
        if (RELEASE_NUMBER.test(text) || EARLIER_RELEASE.test(text))
          context.report({
            loc: { line: i + 1, column: 0 },
            message: 'Only migrations/ may know an earlier release. See docs/internals/stored-data.md.',
          });
    },
  }),
};
