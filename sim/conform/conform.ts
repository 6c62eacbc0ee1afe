/** Conformance tests. A test node joins the target's cluster through a `Wire` and runs one suite per requirement. */
import { VERSION } from '../../core/node/version.ts';
import { DISCOVERY } from './discovery-suite.ts';
import { TestSession, runChecks, type Suite } from './test-session.ts';
import { HEALTH } from './health-suite.ts';
import { MODELS } from './models-suite.ts';
import { REGION } from './region-suite.ts';
import { outcomeOf, verdictOf, type CheckReport, type ConformanceReport } from './report.ts';
import { TRUST } from './trust-suite.ts';
import type { Wire } from './wire.ts';

/** The five conformance requirements, in report order. */
const SUITES: readonly Suite[] = [DISCOVERY, REGION, TRUST, MODELS, HEALTH];

/** Execution order. Health runs early, because later suites use the data from the node's heartbeats. */
const ORDER: readonly Suite[] = [DISCOVERY, HEALTH, TRUST, REGION, MODELS];

/** Tests a node using only the protocol, then cleans up. `onSuite` is called when each suite starts. */
export async function testConformance(
  wire: Wire,
  onSuite: (requirement: string) => void = () => undefined,
): Promise<ConformanceReport> {
  const exam = new TestSession(wire);
  const beganWallUs = wire.wallUs();
  const found = new Map<Suite, CheckReport[]>();
  for (const suite of ORDER) {
    onSuite(suite.requirement);
    found.set(suite, await runChecks(exam, suite.checks));
  }
  // Clean up in reverse order, so that the test node leaves last.
  for (const suite of ORDER.toReversed()) found.get(suite)!.push(...(await runChecks(exam, suite.closing)));
  const suites = SUITES.map((suite) => ({
    suite: suite.name,
    requirement: suite.requirement,
    outcome: outcomeOf(found.get(suite)!, suite.core),
    checks: found.get(suite)!,
  }));
  return {
    format: 1,
    version: VERSION,
    driver: wire.driver,
    node: {
      name: wire.name,
      id: wire.pure.idOf(wire.target),
      cluster: exam.node.cluster,
      region: exam.region,
      types: exam.types,
    },
    beganWallUs,
    endedWallUs: wire.wallUs(),
    verdict: verdictOf(suites),
    suites,
    left: exam.left,
  };
}
