/** Finds the steps that must precede the removal of a lost node. It performs no I/O. */
import { CHANGES } from '../../core/governance/documents/changes.ts';
import { sortedOpenDocuments } from '../../core/governance/log/archive.ts';
import { canStillPass } from '../../core/governance/open-votes.ts';
import { findActiveEffects } from '../../core/governance/rules/effects.ts';
import {
  adviseInvitation,
  isUp,
  sortByName,
  withRole,
  type ClusterView,
  type MemberView,
} from './cluster-view.ts';
import { findReset, knowsMajorities } from './majority-checks.ts';
import { idsOf, shellWord, type RecoveryStep } from './problem.ts';
import { findResubmissionStep } from './rollback-checks.ts';
import { findQuorumStep, type LogView } from './validator-checks.ts';

export interface RemovalSteps {
  /** True for some seconds after a start or a failure, until the node knows whether it has its majorities. */
  readonly isEarly: boolean;
  /** Null unless a majority of pod hosts or key hosts is missing. */
  readonly reset: RecoveryStep | null;
  /** Null if the cluster can count a vote now. */
  readonly beforeVote: RecoveryStep | null;
  /**
   * The ids of the nodes whose removal is in force by the log. If it lapsed while the clock was ahead, this node treats
   * them as members until the next decision.
   */
  readonly removed: readonly string[];
  /** The ids of the stopped hosts whose removal may lose pods. */
  readonly irreplaceable: readonly string[];
  /** The open proposals that do nothing but remove nodes, and can still pass. */
  readonly proposals: readonly {
    readonly id: string;
    readonly nodes: readonly string[];
    readonly losesData?: boolean;
  }[];
}

export function findRemovalSteps(
  view: ClusterView,
  log: LogView | null,
  folder: string,
  irreplaceable: readonly string[] = [],
): RemovalSteps {
  const open = log === null ? [] : sortedOpenDocuments(log.archive, 'proposal');
  const removed = log === null ? [] : findActiveEffects(log.archive.chain, view.now.wallUs).removedNodes;
  return {
    isEarly: !knowsMajorities(view),
    reset: findReset(view, folder),
    beforeVote:
      findGatewayStep(view, folder) ??
      findResubmissionStep(view) ??
      (log === null ? (findCatchUpStep(view) ?? findCharterStep(view, folder)) : findQuorumStep(log, folder)),
    removed: removed.map((peer) => view.node.pure.idOf(peer)),
    irreplaceable,
    proposals: open.flatMap(([id, { proposal }]) => {
      const { changes } = proposal!;
      if (!changes.every(({ what, value }) => CHANGES[what] === 'node' && value === 0)) return [];
      if (!canStillPass(view.node.pure, log!.archive, id, proposal!)) return [];
      const nodes = changes.map(({ subject }) => view.node.pure.idOf(subject!));
      return { id, nodes, losesData: changes.some(({ losesData }) => losesData === true) };
    }),
  };
}

function findGatewayStep(view: ClusterView, folder: string): RecoveryStep | null {
  const gateways = withRole(view, 'gateway');
  if (gateways.some(isUp)) return null;
  const applicants = view.applicants.filter(({ roles }) => roles.includes('gateway'));
  return {
    lost: idsOf(gateways),
    advice: `Operators vote through a gateway, so add a node with that role. Until then, \`watershed cluster sign\` needs --folder on this machine. ${adviseInvitation(folder, applicants)}`,
  };
}

/** A new node gets the log some seconds after it has joined, so its lack of one does not show that the cluster has none. */
function findCatchUpStep({ members }: ClusterView): RecoveryStep | null {
  const lengthAt = ({ report }: MemberView): number => report?.records?.decisions ?? 0;
  const ahead = members.find((one) => lengthAt(one) > lengthAt(members[0]));
  if (ahead === undefined) return null;
  return {
    lost: [],
    advice: `This node has not yet received the decision log that ${ahead.name} has, which may already remove nodes. Repeat the status in a minute, or run it on ${ahead.name}.`,
  };
}

function findCharterStep({ node, members, applicants }: ClusterView, folder: string): RecoveryStep {
  const { length } = node.config.genesis.operators;
  const validators = sortByName(members.filter(isUp)).slice(0, length);
  const options = validators.map((one) => `--validator ${shellWord(one.name)}`).join(' ');
  const reason = 'A removal needs a vote, and a vote needs a charter';
  return {
    lost: [],
    advice:
      validators.length < length
        ? `${reason} with a running node for each of the ${length} operators, so add a node. ${adviseInvitation(folder, applicants)}`
        : `${reason}. Every operator runs: watershed cluster sign --approve charter ${options}`,
  };
}
