import { nameLevel } from '../base/values.ts';

/** The wording of reasons about pods and their replicas. */
export const PODS = {
  'signed-request-expired': 'the signed request has expired',
  'unknown-pod': 'this host does not know the pod',
  'no-replica-or-log': 'this host has no replica and no access log of the pod',
  'gateway-may-not-decrypt': (region: string, cause: string) =>
    `the gateway in ${region} may not decrypt the pod: ${cause}`,
  'keys-busy': 'the host is loading or erasing keys',
  'key-request-limit': 'the host has too many open key requests',
  'key-not-received': 'this host has not been given the key',
  'key-wrap-failed': 'the key cannot be wrapped',
  'policy-unconfirmed': 'this host cannot confirm that it has the owner’s latest policy and consent',
  'no-replica': 'this host has no replica',
  'pod-changed': 'the pod changed during the read; send a new request',
  'access-log-full': 'your share of the access log is full until the owner collects it',
  'counted-consent-limit': 'the pod has too many consents with a use limit; one must expire first',
  'use-share-spent': 'this host’s share of the use limit is spent',
  'pod-request-displaced': 'too many pod requests are open, and another one displaced this one; retry later',
  'no-pod-host': 'this cluster has no pod host',
  'pod-hosts-timed-out': 'no pod host of this cluster answers',
  'primaries-timed-out': 'no host that can be the pod’s primary responds',
  'no-host-in-required-region': 'no pod host of this cluster is in the required region',
  'host-regions-unknown': 'some pod hosts have not reported their region yet',
  'pod-request-timed-out': 'no answer in time',
  'transfer-in-progress': 'the data is still moving between nodes; repeat the request to continue',
  'gateway-pod-request-limit': 'the gateway has too many open pod requests',
  'plaintext-expected': 'send plaintext, because the gateway encrypts it',
  'decryption-key-missing': 'the key to decrypt the pod is missing',
  'decryption-failed': 'the host’s key does not decrypt the pod',
  'pod-disk-full': 'the pod host’s disk is full, so it allows only reads; ask an operator to free disk space',
  'pod-host-too-small': (bytes: number) =>
    `a pod may have ${bytes} bytes on this host, and no larger host has taken it`,
  'larger-host-timed-out': 'the pod hosts that respond have no room, and a larger one does not respond',
  'second-host-unable':
    'only one host has stored the write, because the other hosts in the required region are full or their disks fail',
  'pod-disk-failed': 'the pod host’s disk failed',
  'pod-deleted': 'the pod has been deleted',
  'host-region': 'its policy does not allow it in this region',
  'encryption-unsupported': 'the policy requires encryption, which this host does not support',
  'primary-region': 'the policy requires the primary host to be in another region',
  'primary-trust': (level: number) => `a host with trust level ${nameLevel(level)} cannot be a primary`,
  'other-primary': 'another host is the primary of the pod',
  'pod-host-starting': 'the pod host is still starting',
  'host-request-limit': 'the pod host has too many open requests',
  'clock-jumped': 'the clock jumped or the host was off: retention waits for the time to be confirmed',
  'quarantine-began': 'quarantine began: replicas are not served until every other pod host has answered',
  'quarantine-ended': 'quarantine ended: the tombstones and policies of all pod hosts are merged',
  'clock-confirmed': "another host's clock confirmed the time: retention resumes",
  'override-operator-only': "only this node's operator can release its quarantine or confirm its clock",
  'clock-overridden': 'an operator confirmed the clock: pods whose retention has ended will be erased',
  'deletion-confirmed': 'every current and former pod host has confirmed',
  'deleted-by-owner': 'its owner deleted the pod',
  'retention-ended': 'its retention period ended',
  'no-policy': 'this host has no policy for it',
  'host-outside-policy': (rule: string, region: string) => `${rule}; this host is in ${region}`,
  'handed-over': 'this host is leaving the cluster and has handed it over',
  'replica-moved': 'the replica moved to another host',
  'replica-outside-policy': (rule: string, region: string) => `${rule}; a replica is still in ${region}`,
  'deletion-unconfirmed': (missing: number, hosts: number) =>
    `${missing} of ${hosts} current and former pod hosts have not confirmed`,
  'too-few-confirmations':
    'too few pod hosts have confirmed; the reachable hosts already apply the change, but repeat it until it is confirmed',
  'write-unconfirmed': 'no second host has confirmed the write',
  'encryption-required': 'the policy requires encrypted content',
  'encryption-key-missing': 'this host lacks the encryption key',
  'plaintext-versions': 'the pod has plaintext versions; read and overwrite them',
  'pod-storage-full':
    'the pod host has too little free space for this write; delete some pods, or ask an operator to raise podStorage.size',
  'owner-space-share':
    'this write would exceed your share of the pod host’s space; delete some pods, or ask an operator to add space',
  'owner-pod-share':
    'you have reached your share of the pod host’s pod limit; delete some pods, or ask an operator to raise maxPods',
  'owner-tombstone-share':
    'you have reached your share of the limit on deleted pods; ask an operator to raise maxTombstones',
  'tombstone-limit':
    'the cluster has reached its limit on deleted pods; ask an operator to raise maxTombstones',
  'concurrent-version-limit': 'there are too many concurrent versions: read and overwrite them',
  'writer-limit': 'too many different hosts have accepted writes to the pod',
  'delete-owner-only': 'only the owner can delete a pod',
  'deletion-unsigned': 'the owner has not signed the deletion',
  'legal-hold': 'the pod is under a legal hold, so it cannot be deleted',
  'policy-owner-only': 'only the owner can set a pod’s policy',
  'policy-version-taken': (version: number) =>
    `the policy already has version ${version}; a new policy needs a higher version`,
  'no-host-in-allowed-region': 'no pod host of this cluster is in an allowed region',
  'host-excluded': 'the new policy excludes this host, so it cannot check that the pod is encrypted',
  'plaintext-under-new-policy':
    'the pod has plaintext versions; overwrite them under this policy first, which encrypts the pod',
  'encryption-unverifiable': 'this host has no replica, so it cannot check that the pod is encrypted',
  'policy-not-accepted': 'it is not signed by the owner, or there is no room for it',
  'write-owner-only': 'only the owner can write a pod',
  'policy-outdated': 'the pod has a newer policy; write with that policy',
  'plaintext-under-hold': 'plaintext versions are under a legal hold, so the pod cannot be encrypted',
  'pod-limit':
    'the pod host has reached its pod limit; delete some pods, or ask an operator to raise maxPods',
  'result-key-required':
    "the pod is encrypted, and the agent's plan has no resultKey to encrypt its results with",
  'one-replica-left': (cause: string) => `${cause}; only one replica remains`,
  'handover-failed': 'its host is leaving the cluster, and no other host has accepted it',
  'replica-policy-declined': 'its policy is not valid here, or the host is full',
  'replica-plaintext': 'the replica is plaintext but must be encrypted',
  'replica-disk-busy': 'the disk queue is full',
  'replica-too-large': (bytes: number) => `no space for ${bytes} bytes`,
  'replica-behind': 'the pod hosts are still exchanging the latest version',
  'replica-damaged': 'the stored replica is damaged, and no other host has repaired it yet',
  'replica-in-handover': 'this host is outside the pod’s regions, and keeps its replica only to hand it over',
  'policy-lost': 'the host has the pod but has lost its policy; the owner must set the policy again',
  'chunk-damaged': 'a stored chunk is missing or does not match its hash',
  'key-damaged': 'a stored key is missing or damaged',
  'replica-repaired': 'the replica has no damaged chunks any more',
  'chunk-missing': 'this host does not have that chunk',
  'version-key-missing':
    'no reachable pod host has the key of this version; retry when all hosts are up, or use another version',
  'write-key-missing':
    'an earlier attempt stored this write with an encryption key that is now missing; use a new idempotency key',
  'version-overwritten': 'the version was overwritten during the download; read the pod again',
  'version-too-large': (bytes: number) =>
    `the pod has ${bytes} bytes, which is too large for inference or for one reply`,
  'pod-chunk-limit': (chunks: number) => `a pod may have ${chunks} chunks`,
  'replica-of-deleted-pod': 'the pod was deleted or has expired',
  'replica-quarantine': 'this host is in quarantine',
  'replica-encryption': 'this host does not support encryption',
  'replica-trust': 'the trust level of this host is too low',
  'replica-without-lease': 'this host has no policy lease',
  'replica-region': (region: string) => `its policy does not allow ${region}`,
  'policy-without-home': 'a pod must have a home region',
  'policy-region-unnamed': 'a region of the policy has no name',
  'retention-zero': 'the retention must be at least 1 day, or unlimited',
  'retention-too-long': (limit: number) => `a retention is at most ${limit} days`,
  'policy-without-regions': 'cross-border storage needs at least one allowed region',
  'required-region-excluded': (requiredRegion: string) =>
    `data must be in ${requiredRegion}, but no allowed region overlaps it`,
  'required-region-abroad': (requiredRegion: string, homeRegion: string) =>
    `data must be in ${requiredRegion} and may not leave ${homeRegion}: make it the home region, or allow crossing`,
  'home-region-excluded': (homeRegion: string) =>
    `data may not leave ${homeRegion}, but no allowed region overlaps it`,
  'policy-version-zero': 'versions of a policy begin with 1',
  'policy-unsigned': 'the owner has not signed the policy',
  'gateway-region': 'the pod’s policy does not allow the gateway’s region',
  'reader-region': 'the pod’s policy does not allow the reader’s region',
  'no-verified-host': 'no pod host in the required region has trust level verified',
  'no-encrypting-host': 'no verified pod host in the required region supports encryption',
  'verified-hosts-leaving': 'all verified pod hosts in the required region are leaving',
  'no-second-host': (region: string) =>
    `the policy requires two replicas in ${region}, but only one host there is available`,
  'no-second-host-able': (region: string) =>
    `the policy requires two replicas in ${region}, but the other hosts there are full or their disks fail; ask an operator to add space`,
  'no-second-key-host': (region: string) =>
    `the policy requires two replicas in ${region}, but only one host there may hold the key`,
  'pod-size-limit': (bytes: number) => `a pod may have ${bytes} bytes here`,
  'pod-version-limit': (versions: number) => `a pod may have ${versions} versions`,
  'limit-with-hold': (limit: string) => `${limit}, including the versions under legal hold`,
  quarantined:
    'the pod host is in quarantine after a long absence. Its replicas are intact, and it serves them again once it has heard from every other pod host. For details, run: watershed pod hosts',
  'clock-unconfirmed':
    "the pod's retention has ended according to a clock that has jumped. The pod is kept until the time is confirmed. For details, run: watershed pod hosts",
  'reset-operator-only': "only the node's operators may reset a majority",
  'reset-too-early':
    'the node is outside its cluster or still contacting the other hosts; retry in 10 seconds',
  'pod-majority-reset':
    'an operator reset the majority of pod hosts: earlier grants are void, and members must resubmit policies and deletions',
  'key-majority-reset': 'an operator reset the majority of key hosts: earlier API keys are void',
  'restore-incomplete':
    'this node may have lost records, and waits for another node that has them; retry later, or use another gateway',
  'partner-closed': 'the peered cluster is recovering lost records; retry later',
  'cluster-closed':
    'the cluster has lost records, and is closed until its operators have resubmitted theirs; each operator runs `watershed ledger accounts`',
  'cluster-reopened': (missing: number) =>
    `a node's owner opened the cluster without the records of ${missing} of its operators`,
  'resubmit-operator-only': 'only operators in office may resubmit entries',
  'resubmission-outdated':
    'the node has restarted, or the cluster has lost records again; repeat the command',
  'needs-fresh-signature':
    'an operator has not resubmitted its records since the restore, and may have cancelled this entry; sign it again',
  'reopen-at-key-host':
    'only a gateway, an index node or a pod host can open the cluster; run the command on one',
  'pods-may-reappear': 'pods whose deletion was never certified may reappear',
  'quarantine-released': (warning: string) => `an operator released the quarantine: ${warning}`,
  policy: (version: number, regions: string) => `version ${version} of its policy: in ${regions}`,
  'durable-policy': (policy: string, region: string) => `${policy}, durable replicas in ${region}`,
  'encrypted-policy': (policy: string) => `${policy}, encrypted`,
  'own-pod': (number: number, cause: string) => `pod ${number} of yours: ${cause}`,
  'pod-of-owner': (number: number, owner: string, cause: string) => `pod ${number} of ${owner}: ${cause}`,
};
