import { expect } from 'chai';
import { reportError } from '../../../cli/terminal/failure.ts';
import type { ReasonCode } from '../../../core/wording/reason.ts';
import { GatewayRefused } from '../../../live/client/gateway-calls.ts';

describe('the exit code of a refused pod write', () => {
  function report(code: ReasonCode) {
    const outcome = { code: 'OVERLOADED', definite: true, retryable: true, retryAfterMs: 0 };
    const refusal = new GatewayRefused({ ...outcome, detail: 'refused', reason: { code, args: [] } });
    const { error } = console;
    const lines: string[] = [];
    console.error = (line) => void lines.push(line);
    try {
      return { exitCode: reportError(refusal), lines };
    } finally {
      console.error = error;
    }
  }

  for (const code of ['owner-space-share', 'pod-storage-full', 'pod-limit'] as const)
    it(`is 1 for ${code}, which waiting does not lift`, () => {
      expect(report(code)).to.deep.equal({ exitCode: 1, lines: ['OVERLOADED: refused'] });
    });

  it('is 75 for a host that is only busy', () => {
    expect(report('host-request-limit').exitCode).to.equal(75);
  });
});
