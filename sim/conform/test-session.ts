import type { Manifest, NodeType } from '../../core/schema/manifest.ts';
import { NODE_TYPES } from '../../core/schema/manifest.ts';
import { SECOND_US } from '../../core/kernel/time.ts';
import { ALIVE, bitOfType, type Member } from '../../core/membership/member.ts';
import type { RequestSpec } from '../../core/schema/request-spec.ts';
import { effectiveTrust } from '../../core/trust/attestation.ts';
import { isPermitted, type Operation } from '../../core/trust/permissions.ts';
import type { CheckReport } from './report.ts';
import { ERROR_CODES } from '../../core/schema/outcomes.ts';
import { codeOf, describeAnswer, TestClient } from './test-client.ts';
import { TestNode } from './test-node.ts';
import type { ReceivedMessage, Wire } from './wire.ts';

const PROMPT_BYTES = 256;

export type Finding = Omit<CheckReport, 'what' | 'rule'>;

export const passed = (detail = ''): Finding => ({ outcome: 'passed', detail });
export const failed = (detail: string): Finding => ({ outcome: 'failed', detail });
/** A failure that consists in the node's answer, or in the lack of one. */
export function failedBy(reply: ReceivedMessage | null): Finding {
  const code = codeOf(reply);
  return { ...failed(describeAnswer(reply)), ...(code >= 0 && { refusal: ERROR_CODES[code] }) };
}
/** `reason` completes the phrase "not tested, because". */
export const untested = (reason: string): Finding => ({ outcome: 'not tested', detail: reason });
/** The check needs a role that the node lacks. `reason` completes "not applicable, because". */
export const notApplicable = (reason: string): Finding => ({ outcome: 'not applicable', detail: reason });

export interface Check {
  readonly what: string;
  readonly rule: string;
  /** Set if this check needs the test node to be admitted. */
  readonly isForMembers?: true;
  readonly role?: NodeType;
  find(exam: TestSession): Promise<Finding>;
}

export interface Suite {
  readonly name: string;
  readonly requirement: string;
  readonly checks: readonly Check[];
  /** The requirement counts as tested if all of these checks pass, or any of them, according to `of`. */
  readonly core: { readonly of: 'all' | 'any'; readonly checks: readonly Check[] };
  /** Checks that also clean up. They run after all suites. */
  readonly closing: readonly Check[];
}

/** The state of one conformance test: its participants and what they have learned about the node. */
export class TestSession {
  readonly wire: Wire;
  readonly node: TestNode;
  readonly person: TestClient;
  /** True once the node under test has admitted the test node and sent it the member list. */
  isMember = false;
  /** Descriptions of the data that the test leaves on the node. */
  readonly left: string[] = [];

  constructor(wire: Wire) {
    this.wire = wire;
    this.node = new TestNode(wire);
    this.person = new TestClient(wire, wire.person);
  }

  /** The membership entry that the node under test reports for itself. */
  get member(): Member | null {
    return this.node.members.get(this.wire.target) ?? null;
  }

  get manifest(): Manifest | null {
    return this.node.manifests.get(this.wire.target)?.manifest ?? null;
  }

  get types(): NodeType[] {
    const types = this.member?.types ?? 0;
    return NODE_TYPES.filter((type) => (types & bitOfType(type)) !== 0);
  }

  get region(): string {
    return this.manifest?.region ?? this.node.region;
  }

  is(type: NodeType): boolean {
    return this.types.includes(type);
  }

  /** Returns true if the attestations of the node under test permit an operation (R8.1-2). Otherwise it may refuse. */
  mayDo(operation: Operation): boolean {
    const announced = this.node.manifests.get(this.wire.target);
    if (announced === undefined) return false;
    const now = { monoUs: 0, wallUs: this.wire.wallUs() };
    return isPermitted(effectiveTrust(now, announced.manifest, announced.attestations), operation);
  }

  /** Returns the live members with a role. */
  membersOf(type: NodeType): Member[] {
    return [...this.node.members.values()].filter(
      ({ state, types }) => state === ALIVE && (types & bitOfType(type)) !== 0,
    );
  }

  /** Returns a model from a node's latest heartbeat, or null. */
  modelAt(peer: number): string | null {
    return this.node.beats.get(peer)?.last.load.installedModels[0] ?? null;
  }

  modelAnywhere(): string | null {
    for (const { last } of this.node.beats.values())
      if (last.load.installedModels.length > 0) return last.load.installedModels[0];
    return null;
  }

  want(model: string, allowedRegions: readonly string[], minTrust = 1): RequestSpec {
    return {
      model,
      prompt: this.wire.makeContent(PROMPT_BYTES, 1),
      contextTokens: 16,
      maxTokens: 4,
      minTrust,
      allowedRegions: [...allowedRegions],
      pods: [],
      timeLeftUs: 20 * SECOND_US,
      notAfterWallUs: this.wire.wallUs() + 20 * SECOND_US,
    };
  }
}

export async function runChecks(exam: TestSession, checks: readonly Check[]): Promise<CheckReport[]> {
  const reports: CheckReport[] = [];
  for (const check of checks) {
    const { what, rule } = check;
    reports.push({ what, rule, ...(obstacleTo(exam, check) ?? (await check.find(exam))) });
  }
  return reports;
}

const ROLES: Readonly<Record<NodeType, string>> = {
  'pod-host': 'a pod host',
  compute: 'a compute node',
  gateway: 'a gateway',
  index: 'an index node',
  bridge: 'a bridge',
};

function obstacleTo(exam: TestSession, { isForMembers, role }: Check): Finding | null {
  if (isForMembers === true && !exam.isMember) return NOT_MEMBER;
  return role === undefined || exam.is(role) ? null : notApplicable(`the node is not ${ROLES[role]}`);
}

/** The result of a members-only check if the test node was not admitted. */
export const NOT_MEMBER = untested('the test node has not been admitted');
