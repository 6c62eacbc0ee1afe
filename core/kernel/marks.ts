/**
 * Coverage marks name rare situations, so that the fuzzer can report those that it never reached, and a regression test
 * can prove that it still reaches its own:
 *
 *     if (mark('job-expired', now.monoUs >= job.deadlineUs)) refuse(job);
 */
export const MARKS = {
  'agent-late-reply': 'a reply arrives for an abandoned attempt',
  'agent-consent-lost': 'consent is withdrawn during a step',
  'agent-step-aborted': 'an agent ends while its step is queued or running',
  'manifest-invalid': 'anti-entropy brings an invalid manifest',
  'manifest-conflict': 'two manifests have the same version',
  'ledger-repaired': 'anti-entropy brings a missing ledger document',
  'answer-repeated': 'a gateway answers a request that it has already billed',
  'usage-moved': 'a node drops a usage record that its keepers have',
  'api-key-waits': 'a change of an API key waits for other gateways',
  'erasure-agreed': 'a majority of pod hosts agrees to an erasure by operators',
  'restore-completed-by-peer': 'a restored node catches up from an intact peer',
  'rollback-declared': 'a cluster closes, because no peer has the lost records',
  'rollback-completed': 'a closed cluster opens, because every operator has resubmitted',
  'consensus-reset': 'a validator restarts with outdated consensus state',
  'recovery-waits': 'a validator postpones its answers to recovery questions until a write ends',
  'vote-overdue': 'a vote is still undecided long after its end',
  'lock-discarded': 'a validator has voted on a discarded branch of a fork',
  'log-continued': 'operators continue the decision log without its validators',
  'decision-forked': 'a fork removes a decision',
  'joint-departure': 'two members leave together',
  'ticket-outdated': 'the operators change during an application',
  'certificate-unknown': 'an applicant cannot verify its new certificate',
  'admission-ended': "a node's own admission ends",
  'renewal-relearnt': 'a node learns of its own renewal from a member',
  'member-write-failed': 'a write of the incarnation or the contacts fails',
  'probe-unknown': 'a node is asked to probe an unknown member',
  'members-unadmitted': 'a member list comes from a node that is not admitted',
  'log-offered': 'a member rejects the certificate of a node that its board admits',
  'leaver-suspected': 'a member that has left is suspected',
  'node-isolated': 'a node loses its last live member',
  'retry-after-leaving': 'a retry reaches a gateway that is no longer a member',
  'forwarder-demoted': 'a demoted member forwards a personal request',
  'job-distrusted': "a node's level falls while a job is queued",
  'job-expired': "a job's deadline passes in the queue",
  'job-model-gone': 'a model is removed while a job is queued',
  'job-displaced': 'a job displaces one of lower priority or of a heavier member',
  'boot-write-failed': 'the first write of a boot fails',
  'load-waits': 'a load waits for a version on trial',
  'model-damaged': 'a node restarts with a damaged model',
  'chunk-wrong': 'a holder sends the wrong chunk',
  'peering-unknown': 'an agreement names an unknown cluster',
  'hosts-changed': 'a change of the set of hosts is committed',
  'host-uncounted': 'a new or wiped host finds no majority to learn from',
  'majority-reset': 'an operator resets a lost majority',
  'host-quarantined': 'a host enters quarantine after an absence or a clock jump',
  'deletion-races-write': "a host stores a deletion while it still has the pod's data",
  'consent-waits': 'a change of consent waits for a lease',
  'write-lacks-key': "a write waits for another host's key",
  'write-in-doubt': 'a write is refused after a host may have applied it',
  'chunk-repaired': 'a host replaces a damaged chunk',
  'chunk-readable-again': 'a chunk that was marked as damaged is read intact',
  'damage-stops-handover': 'a host finds damage while another waits to erase its replica',
  'pull-timed-out': 'a chunk of a pod does not arrive in time',
  'upload-reclaimed': 'a host erases an unfinished upload',
  'upload-rewound': 'a host lacks the earlier chunks of an upload',
  'read-behind': 'a host learns during a read that it lacks a version',
} as const;

export type Mark = keyof typeof MARKS;

let listener: ((name: Mark) => void) | null = null;

/** Records that the situation has occurred, if the condition is true. Returns the condition. */
export function mark(name: Mark, condition = true): boolean {
  if (condition) listener?.(name);
  return condition;
}

/** The simulator sets a listener for each step. A live node has none. */
export function setMarkListener(next: typeof listener): void {
  listener = next;
}
